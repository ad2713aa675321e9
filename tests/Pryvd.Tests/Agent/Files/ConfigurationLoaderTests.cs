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
public sealed class ConfigurationLoaderTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();
    private TemplateData? _templateData;
    private Func<string> _decrypt = () => "\"hush\"";

    [Fact]
    public async Task Another_instance_of_a_component_changes_the_file_that_lists_them()
    {
        Run(ComponentCommandBuilder.Spec("core", 2, new PortSpec("http", null)));
        var registry = Run(
            Templated(
                "registry",
                "{% for core in instances.core %}{{ core.id }}={{ core.address }}:{{ core.ports.http }} {% endfor %}"
            )
        );
        var loader = CreateLoader(registry);
        Assert.Equal($"core/0=10.0.0.1:{Port(0)} core/1=10.0.0.1:{Port(1)} ", await Text(loader));

        Run(ComponentCommandBuilder.Spec("other"));
        Assert.True(loader.IsUpToDate(CurrentTemplateData()));
        Place("core", 2, ComponentCommandBuilder.Spec("core", 3, new PortSpec("http", null)));
        Assert.False(loader.IsUpToDate(CurrentTemplateData()));
        Assert.EndsWith($"core/2=10.0.0.1:{Port(2)} ", await Text(CreateLoader(registry)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_that_lists_routes_follows_healthy_instances()
    {
        const string template =
            "{% for route in routes %}{{ route.host }}{% for target in route.targets %} "
            + "{{ target.instance }}={{ target.address }}:{{ target.port }}{% endfor %}{% endfor %}";
        var core = Run(
            ComponentCommandBuilder.Spec("core", 1, new PortSpec("http", null)) with
            {
                Routes = [new RouteSpec("core.example", "http")],
            }
        );
        var proxy = Run(Templated("proxy", template));
        var loader = CreateLoader(proxy);
        Assert.Equal("core.example", await Text(loader));

        _records.Apply(ComponentCommandBuilder.Status(core.Node.Value, core, "healthy"));
        Assert.False(loader.IsUpToDate(CurrentTemplateData()));
        Assert.Equal($"core.example core/0=10.0.0.1:{Port(0)}", await Text(CreateLoader(proxy)));
    }

    [Fact]
    public async Task A_variable_that_one_of_twenty_components_uses_affects_only_that_one()
    {
        Set("cluster", "only", "1");
        Set("cluster", "common", "2");
        var loaders = Enumerable
            .Range(0, 20)
            .Select(i => CreateLoader(Run(Templated($"c{i}", i == 7 ? "{{ var.only }}" : "{{ var.common }}"))))
            .ToList();
        foreach (var loader in loaders)
        {
            await Text(loader);
        }

        Set("cluster", "only", "3");
        Assert.Equal(
            "c7",
            Assert.Single(loaders, loader => !loader.IsUpToDate(CurrentTemplateData())).Assignment.Instance.Component
        );

        // Overriding the variable in the scope of the component also counts as a change.
        Set("component/c3", "common", "4");
        Assert.False(loaders[3].IsUpToDate(CurrentTemplateData()));
    }

    [Theory]
    [InlineData("{{ var.smtp.host }} {{ var[\"smtp.host\"] }}", "mail mail")]
    [InlineData("{{ var.limits.users | plus: 1 }} {{ var.limits | json }}", "501 {\"users\":500}")]
    [InlineData("{% if var contains 'smtp.host' %}a{% endif %}{% if var contains 'smtp' %}b{% endif %}", "a")]
    [InlineData("{{ var.key }}", "hush")]
    [InlineData("{{ instance.id }} {{ instance.node }} {{ instance.component }}", "a/0 n1 a")]
    [InlineData(
        "{% for node in nodes %}{{ node.name }}{% if node.tags.gpu %}!{% endif %}{% endfor %}{{ instances.nobody.size }}",
        "n1n2n30"
    )]
    public async Task A_template_sees_variables_its_instance_and_the_cluster(string template, string text)
    {
        SetUp();
        Assert.Equal(text, await Text(CreateLoader(Run(Templated("a", template)))));
    }

    [Theory]
    [InlineData("\n{{ var.smtp.port }}", "line 2: variable smtp.port is not set for a on node n1")]
    [InlineData("{{ var.smtp }}", "variable smtp is not set")]
    [InlineData("{% if var.nothing %}{% endif %}", "variable nothing is not set")]
    [InlineData("{{ instances }}", "needs the name of a component")]
    [InlineData("{{ instance.adress }}", "there is no variable")]
    public async Task An_undefined_name_is_reported_and_blocks_the_first_start(string template, string cause)
    {
        SetUp();
        var configuration = await Configure(CreateLoader(Run(Templated("a", template))));
        Assert.StartsWith("file f could not be rendered: ", configuration.Error, StringComparison.Ordinal);
        Assert.Contains(cause, configuration.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\n{{ var[var.key] }}", "line 2: the name computed by var[var.key] does not exist")]
    [InlineData("{{ instance[var.key] }}", "instance[var.key]")]
    [InlineData("{% assign a = var.key | upcase %}{{ var[a] }}", "var[a]")]
    [InlineData("{{ var.smtp[var.key].port }}", "var.smtp[var.key]")]
    [InlineData("{{ instances[var.key].first.ports[var.key] }}{{ var[var.key].port }}", "line 1: ")]
    public async Task A_template_error_quotes_the_expression_and_never_a_value(string template, string cause)
    {
        SetUp();
        var error = (await Configure(CreateLoader(Run(Templated("a", template))))).Error;
        Assert.Contains(cause, error, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", error, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task No_filter_leaks_a_secret_into_an_error_message()
    {
        SetUp();
        _decrypt = () => "\"hu'sh\"";
        foreach (var filter in new TemplateOptionsBuilder().Build().Filters.Select(filter => filter.Key))
        {
            foreach (
                var use in (string[])
                    [
                        "{{ var.key | F }}",
                        "{{ 1 | F: var.key }}",
                        "{{ var.key | F: var.key, var.key }}",
                        "{{ instances.a | F: var.key, 1 }}",
                        "{% assign a = var.key | F: 'x' %}{{ a.b }}{{ var[a] }}",
                    ]
            )
            {
                var configuration = await Configure(
                    CreateLoader(Run(Templated("a", use.Replace("F", filter, StringComparison.Ordinal))))
                );
                Assert.DoesNotContain(
                    "sh",
                    configuration
                        .Error.Replace("has", "", StringComparison.Ordinal)
                        .Replace("shows", "", StringComparison.Ordinal)
                        .Replace(filter, "", StringComparison.Ordinal),
                    StringComparison.OrdinalIgnoreCase
                );
            }
        }
    }

    [Fact]
    public async Task A_template_that_fails_later_keeps_the_previous_file()
    {
        SetUp();
        var assignment = Run(Templated("a", "{{ var.smtp.host }}"));
        await Configure(CreateLoader(assignment));
        Assert.Equal("ok", _records.Apply(Commands.Make.Delete("cluster", "smtp.host")).Code);

        var configuration = await Configure(CreateLoader(assignment));
        Assert.Equal("", configuration.Error);
        Assert.Contains("still in use: line 1: variable smtp.host is not set", configuration.Warning, StringComparison.Ordinal);
        Assert.Equal("mail", Folder.Read(assignment, assignment.Spec.Files[0]));
    }

    [Fact]
    public async Task A_decrypted_secret_is_available_without_a_leader_until_it_changes()
    {
        SetUp();
        var secrets = new SecretCache((_, _) => Task.FromResult<IReadOnlyList<string>>([_decrypt()]));
        var assignment = Run(ComponentCommandBuilder.Spec("a") with { Command = ["/bin/a", "${var.key}"] });
        Assert.Equal("hush", (await Configure(CreateLoader(assignment, secrets))).Values["var.key"]);

        _decrypt = () => throw new RpcException(new Status(StatusCode.Unavailable, "there is no leader"));
        Assert.Equal("hush", (await Configure(CreateLoader(assignment, secrets))).Values["var.key"]);

        SetSecret("key");
        var loader = CreateLoader(assignment, secrets);
        Assert.Contains(
            "secret key cannot be decrypted now: there is no leader",
            (await Configure(loader)).Error,
            StringComparison.Ordinal
        );
        Assert.True(loader.MayRetry);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_template_that_timed_out_is_retried_after_a_delay()
    {
        SetUp();
        var slow = new SecretCache(
            async (_, stop) =>
            {
                await Task.Delay(TemplateRenderer.Timeout * 2, stop);
                return ["\"late\""];
            }
        );
        _ = await TemplateRenderer.RunAsync("the first of a process may take longer", [], CancellationToken.None);
        var loader = CreateLoader(Run(Templated("a", "{{ var.key }}{% for i in (1..9) %}{{ i }}{% endfor %}")), slow);
        Assert.Contains("rendering took longer than 2 s", (await Configure(loader)).Error, StringComparison.Ordinal);
        Assert.Equal((true, true), (loader.MayRetry, loader.IsUpToDate(CurrentTemplateData())));
    }

    [Fact]
    public async Task Content_hashes_change_when_a_running_instance_must_be_notified()
    {
        SetUp();
        var file = new FileSpec("f", "{{ var.smtp.host }}", FileSpec.DefaultMode, null, FileChange.Signal, "SIGHUP", []);
        var assignment = Run(
            ComponentCommandBuilder.Spec("a") with
            {
                Command = ["/bin/a", "${var.limits}"],
                Files = [file, file with { Path = "g", OnChange = FileChange.Nothing, Signal = "" }],
            }
        );
        var first = (await Configure(CreateLoader(assignment))).ContentHashes;
        Assert.Equal(["", "f"], first.Keys);

        Set("cluster", "smtp.host", "\"other\"");
        var second = (await Configure(CreateLoader(assignment))).ContentHashes;
        Assert.Equal((true, false), (first[""] == second[""], first["f"] == second["f"]));

        Set("cluster", "limits", "1");
        Assert.NotEqual(second[""], (await Configure(CreateLoader(assignment))).ContentHashes[""]);
    }

    public void Dispose() => _folder.Dispose();

    private RenderedFiles Folder => new(new AgentPaths(_folder.Path));

    private static ComponentSpec Templated(string name, string template) =>
        ComponentCommandBuilder.Spec(name) with
        {
            Files = [new FileSpec("f", template, FileSpec.DefaultMode, null, FileChange.Nothing, "", [])],
        };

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
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(spec)).Code);
        Assert.Empty(
            _records
                .Apply(
                    ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", component, ordinal, "n1"))
                )
                .Refused
        );
    }

    private int Port(int ordinal) => _records.Assigned("core", ordinal).Ports["http"];

    private void SetUp()
    {
        Set("cluster", "smtp.host", "\"mail\"");
        Set("cluster", "limits", "{\"users\":500}");
        SetSecret("key");
    }

    private void Set(string scope, string key, string json) =>
        Assert.Equal("ok", _records.Apply(Commands.Make.Set(scope, key, json)).Code);

    private void SetSecret(string key)
    {
        var set = Commands.Make.Set("cluster", key, "");
        set.SetVars.Writes[0].Json = ByteString.Empty;
        set.SetVars.Writes[0].Sealed = ByteString.CopyFrom(Guid.NewGuid().ToByteArray());
        Assert.Equal("ok", _records.Apply(set).Code);
    }

    private TemplateData CurrentTemplateData()
    {
        var node = _records.State.Nodes.FindActive("n1")!;
        return _templateData = new TemplateData(
            _records.State,
            new AgentSelf(node.Id, "run", node.Name, "dc1", "10.0.0.1", "/run/pryvd.sock", new AgentPaths(_folder.Path)),
            _templateData
        );
    }

    private ConfigurationLoader CreateLoader(Order assignment, SecretCache? secrets = null) =>
        new(
            assignment,
            CurrentTemplateData(),
            secrets ?? new SecretCache((_, _) => Task.FromResult<IReadOnlyList<string>>([_decrypt()]))
        );

    private Task<Configuration> Configure(ConfigurationLoader loader) => loader.RunAsync(Folder, CancellationToken.None);

    private async Task<string> Text(ConfigurationLoader loader)
    {
        var configuration = await Configure(loader);
        Assert.Equal(("", ""), (configuration.Error, configuration.Warning));
        return Folder.Read(loader.Assignment, loader.Assignment.Spec.Files[0])!;
    }
}
