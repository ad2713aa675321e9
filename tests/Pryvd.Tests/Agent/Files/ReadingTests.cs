using Fluid;
using Google.Protobuf;
using Grpc.Core;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Identity;
using Order = Pryvd.Model.Components.Assignment;

namespace Pryvd.Tests.Agent.Files;

/// <summary>R6: a change affects only the instances that use the changed value.</summary>
public sealed class ReadingTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = MakeRunning.Cluster().Raised();
    private ClusterFacts? _facts;
    private Func<string> _opened = () => "\"hush\"";

    [Fact]
    public async Task Another_instance_of_a_component_changes_the_file_that_lists_them()
    {
        Run(MakeRunning.Spec("core", 2, new PortSpec("http", null)));
        var registry = Run(Templated("registry", "{% for core in instances.core %}{{ core.id }}={{ core.address }}:{{ core.ports.http }} {% endfor %}"));
        var reading = Read(registry);
        Assert.Equal($"core/0=10.0.0.1:{Port(0)} core/1=10.0.0.1:{Port(1)} ", await Text(reading));

        Run(MakeRunning.Spec("other"));
        Assert.True(reading.WouldReadTheSame(Facts()));
        Place("core", 2, MakeRunning.Spec("core", 3, new PortSpec("http", null)));
        Assert.False(reading.WouldReadTheSame(Facts()));
        Assert.EndsWith($"core/2=10.0.0.1:{Port(2)} ", await Text(Read(registry)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_lists_routes_follows_healthy_instances()
    {
        const string template = "{% for route in routes %}{{ route.host }}{% for target in route.targets %} {{ target.instance }}={{ target.address }}:{{ target.port }}{% endfor %}{% endfor %}";
        var core = Run(MakeRunning.Spec("core", 1, new PortSpec("http", null)) with { Routes = [new RouteSpec("core.example", "http")] });
        var proxy = Run(Templated("proxy", template));
        var reading = Read(proxy);
        Assert.Equal("core.example", await Text(reading));

        _records.Apply(MakeRunning.Status(core.Node.Value, core, "healthy"));
        Assert.False(reading.WouldReadTheSame(Facts()));
        Assert.Equal($"core.example core/0=10.0.0.1:{Port(0)}", await Text(Read(proxy)));
    }

    [Fact]
    public async Task A_variable_that_one_of_twenty_uses_concerns_that_one_alone()
    {
        Set("cluster", "only", "1");
        Set("cluster", "common", "2");
        var readings = Enumerable.Range(0, 20).Select(i => Read(Run(Templated($"c{i}", i == 7 ? "{{ var.only }}" : "{{ var.common }}")))).ToList();
        foreach (var reading in readings)
        {
            await Text(reading);
        }

        Set("cluster", "only", "3");
        Assert.Equal("c7", Assert.Single(readings, reading => !reading.WouldReadTheSame(Facts())).Order.Instance.Component);

        // Overriding the variable in the scope of the component also counts as a change.
        Set("component/c3", "common", "4");
        Assert.False(readings[3].WouldReadTheSame(Facts()));
    }

    [Theory]
    [InlineData("{{ var.smtp.host }} {{ var[\"smtp.host\"] }}", "mail mail")]
    [InlineData("{{ var.limits.users | plus: 1 }} {{ var.limits | json }}", "501 {\"users\":500}")]
    [InlineData("{% if var contains 'smtp.host' %}a{% endif %}{% if var contains 'smtp' %}b{% endif %}", "a")]
    [InlineData("{{ var.key }}", "hush")]
    [InlineData("{{ instance.id }} {{ instance.node }} {{ instance.component }}", "a/0 n1 a")]
    [InlineData("{% for node in nodes %}{{ node.name }}{% if node.tags.gpu %}!{% endif %}{% endfor %}{{ instances.nobody.size }}", "n1n2n30")]
    public async Task A_template_sees_variables_its_instance_and_the_cluster(string template, string text)
    {
        SetUp();
        Assert.Equal(text, await Text(Read(Run(Templated("a", template)))));
    }

    [Theory]
    [InlineData("\n{{ var.smtp.port }}", "line 2: variable smtp.port is not set for a on node n1")]
    [InlineData("{{ var.smtp }}", "variable smtp is not set")]
    [InlineData("{% if var.nothing %}{% endif %}", "variable nothing is not set")]
    [InlineData("{{ instances }}", "needs the name of a component")]
    [InlineData("{{ instance.adress }}", "there is no variable")]
    public async Task What_is_not_there_is_named_and_keeps_the_instance_from_its_first_start(string template, string cause)
    {
        SetUp();
        var configuration = await Configure(Read(Run(Templated("a", template))));
        Assert.StartsWith("file f could not be rendered: ", configuration.Problem, StringComparison.Ordinal);
        Assert.Contains(cause, configuration.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\n{{ var[var.key] }}", "line 2: the name computed by var[var.key] does not exist")]
    [InlineData("{{ instance[var.key] }}", "instance[var.key]")]
    [InlineData("{% assign a = var.key | upcase %}{{ var[a] }}", "var[a]")]
    [InlineData("{{ var.smtp[var.key].port }}", "var.smtp[var.key]")]
    [InlineData("{{ instances[var.key].first.ports[var.key] }}{{ var[var.key].port }}", "line 1: ")]
    public async Task A_message_about_a_template_names_what_is_written_there_and_no_value(string template, string cause)
    {
        SetUp();
        var problem = (await Configure(Read(Run(Templated("a", template))))).Problem;
        Assert.Contains(cause, problem, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", problem, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Whatever_a_template_does_with_a_secret_no_message_has_it()
    {
        SetUp();
        _opened = () => "\"hu'sh\"";
        foreach (var filter in new TemplateOptionsBuilder().Build().Filters.Select(filter => filter.Key))
        {
            foreach (var use in (string[])["{{ var.key | F }}", "{{ 1 | F: var.key }}", "{{ var.key | F: var.key, var.key }}", "{{ instances.a | F: var.key, 1 }}", "{% assign a = var.key | F: 'x' %}{{ a.b }}{{ var[a] }}"])
            {
                var configuration = await Configure(Read(Run(Templated("a", use.Replace("F", filter, StringComparison.Ordinal)))));
                Assert.DoesNotContain("sh", configuration.Problem.Replace("has", "", StringComparison.Ordinal).Replace("shows", "", StringComparison.Ordinal).Replace(filter, "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase);
            }
        }
    }

    [Fact]
    public async Task A_template_that_fails_later_leaves_the_former_file()
    {
        SetUp();
        var order = Run(Templated("a", "{{ var.smtp.host }}"));
        await Configure(Read(order));
        Assert.Equal("ok", _records.Apply(Commands.Make.Delete("cluster", "smtp.host")).Code);

        var configuration = await Configure(Read(order));
        Assert.Equal("", configuration.Problem);
        Assert.Contains("still in use: line 1: variable smtp.host is not set", configuration.Note, StringComparison.Ordinal);
        Assert.Equal("mail", Folder.Read(order, order.Spec.Files[0]));
    }

    [Fact]
    public async Task A_secret_that_was_opened_is_there_without_a_leader_until_it_changes()
    {
        SetUp();
        var secrets = new OpenedSecrets((_, _) => Task.FromResult<IReadOnlyList<string>>([_opened()]));
        var order = Run(MakeRunning.Spec("a") with { Command = ["/bin/a", "${var.key}"] });
        Assert.Equal("hush", (await Configure(Read(order, secrets))).Values["var.key"]);

        _opened = () => throw new RpcException(new Status(StatusCode.Unavailable, "there is no leader"));
        Assert.Equal("hush", (await Configure(Read(order, secrets))).Values["var.key"]);

        SetSecret("key");
        var reading = Read(order, secrets);
        Assert.Contains("secret key cannot be decrypted now: there is no leader", (await Configure(reading)).Problem, StringComparison.Ordinal);
        Assert.True(reading.MayRetry);
    }

    [Fact]
    public async Task A_template_that_had_to_wait_too_long_is_tried_again_but_not_at_once()
    {
        SetUp();
        var slow = new OpenedSecrets(async (_, stop) =>
        {
            await Task.Delay(Rendering.Longest * 1.1, stop);
            return ["\"late\""];
        });
        _ = await Rendering.RunAsync("the first of a process may take longer", [], CancellationToken.None);
        var reading = Read(Run(Templated("a", "{{ var.key }}{% for i in (1..9) %}{{ i }}{% endfor %}")), slow);
        Assert.Contains("it takes longer than 2 s", (await Configure(reading)).Problem, StringComparison.Ordinal);
        Assert.Equal((true, true), (reading.MayRetry, reading.WouldReadTheSame(Facts())));
    }

    [Fact]
    public async Task Marks_change_with_what_a_running_instance_must_hear_of()
    {
        SetUp();
        var file = new FileSpec("f", "{{ var.smtp.host }}", FileSpec.DefaultMode, null, FileChange.Signal, "SIGHUP", []);
        var order = Run(MakeRunning.Spec("a") with { Command = ["/bin/a", "${var.limits}"], Files = [file, file with { Path = "g", OnChange = FileChange.Nothing, Signal = "" }] });
        var first = (await Configure(Read(order))).Marks;
        Assert.Equal(["", "f"], first.Keys);

        Set("cluster", "smtp.host", "\"other\"");
        var second = (await Configure(Read(order))).Marks;
        Assert.Equal((true, false), (first[""] == second[""], first["f"] == second["f"]));

        Set("cluster", "limits", "1");
        Assert.NotEqual(second[""], (await Configure(Read(order))).Marks[""]);
    }

    public void Dispose() => _folder.Dispose();

    private FileFolder Folder => new(new AgentPaths(_folder.Path));

    private static ComponentSpec Templated(string name, string template) =>
        MakeRunning.Spec(name) with { Files = [new FileSpec("f", template, FileSpec.DefaultMode, null, FileChange.Nothing, "", [])] };

    private Order Run(ComponentSpec spec)
    {
        for (var ordinal = 0; ordinal < spec.Count; ordinal++)
        {
            Place(spec.Name, ordinal, spec);
        }

        return _records.Assigned(spec.Name, 0);
    }

    private void Place(string component, int ordinal, ComponentSpec spec)
    {
        Assert.Equal("ok", _records.Apply(MakeRunning.Put(spec)).Code);
        Assert.Empty(_records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", component, ordinal, "n1"))).Refused);
    }

    private int Port(int ordinal) => _records.Assigned("core", ordinal).Ports["http"];

    private void SetUp()
    {
        Set("cluster", "smtp.host", "\"mail\"");
        Set("cluster", "limits", "{\"users\":500}");
        SetSecret("key");
    }

    private void Set(string scope, string key, string json) => Assert.Equal("ok", _records.Apply(Commands.Make.Set(scope, key, json)).Code);

    private void SetSecret(string key)
    {
        var set = Commands.Make.Set("cluster", key, "");
        set.SetVars.Writes[0].Json = ByteString.Empty;
        set.SetVars.Writes[0].Sealed = ByteString.CopyFrom(Guid.NewGuid().ToByteArray());
        Assert.Equal("ok", _records.Apply(set).Code);
    }

    private ClusterFacts Facts()
    {
        var node = _records.State.Nodes.FindLiving("n1")!;
        return _facts = new ClusterFacts(_records.State, new AgentSelf(node.Id, "run", node.Name, "dc1", "10.0.0.1", "/run/pryvd.sock", new AgentPaths(_folder.Path)), _facts);
    }

    private Reading Read(Order order, OpenedSecrets? secrets = null) =>
        new(order, Facts(), secrets ?? new OpenedSecrets((_, _) => Task.FromResult<IReadOnlyList<string>>([_opened()])));

    private Task<Configuration> Configure(Reading reading) => reading.RunAsync(Folder, CancellationToken.None);

    private async Task<string> Text(Reading reading)
    {
        var configuration = await Configure(reading);
        Assert.Equal(("", ""), (configuration.Problem, configuration.Note));
        return Folder.Read(reading.Order, reading.Order.Spec.Files[0])!;
    }
}
