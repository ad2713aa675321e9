using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Model.Components;
using Pryvd.Specs;
using Pryvd.Tests.Identity;
using ComponentVersion = Pryv.V1.ComponentVersion;

namespace Pryvd.Tests.Cli;

/// <summary>R1, R5: tests the input, prompts and output of apply and rollback.</summary>
public sealed class ComponentApplyTests : IDisposable
{
    internal const string Yaml = "component: web\ncommand: [/bin/web]\n";

    private readonly TemporaryFolder _folder = new();

    public ComponentApplyTests() => File.WriteAllText(_folder.In("web.yaml"), Yaml);

    private string Path_ => _folder.In("web.yaml");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task R5_history_diff_and_rollback_say_what_differs_and_bring_a_version_back()
    {
        const string spec = """{"name":"web","count":COUNT,"driver":"process","artifact":null,"command":["/bin/web"],"prepare":[],"environment":{},"ports":[],"checks":[],"resources":{"cpu_millis":0,"memory_mb":0},"constraints":[],"spread":[],"home":"wait","exclusive":true,"restart":{"first_delay_ms":500,"last_delay_ms":30000,"loop_crashes":5,"loop_window_ms":60000,"unhealthy":true},"stop":{"signal":"SIGTERM","grace_ms":10000},"user":null,"priority":50,"routes":[],"logs":{"file_bytes":16777216,"files":4}}""";
        await using var daemon = await HealthyWaitTests.Applying();
        daemon.On<GetComponentHistoryRequest>(_ => new GetComponentHistoryReply
        {
            RollbackTo = 1,
            Versions =
            {
                new ComponentVersion { Version = 2, TimeMs = 1_763_690_400_123, Actor = "0@n1", Cause = "component apply", Fate = "open", SpecJson = spec.Replace("COUNT", "2", StringComparison.Ordinal), Fields = { new FieldDiff { Path = "count", Old = "1", New = "2" } } },
                new ComponentVersion { Version = 1, Fate = "failed", Reason = "web/0 crashed", SpecJson = spec.Replace("COUNT", "1", StringComparison.Ordinal) },
            },
        });
        var run = await CliRun.Of(daemon, "component", "history", "web");
        Assert.Matches("2 +2025-11-21.* root@n1 +present +count +component apply", run.Out.ToString());
        Assert.Matches("1 +failed +web/0 crashed", run.Out.ToString());
        run = await CliRun.Of(daemon, "component", "diff", "web");
        Assert.Equal("component web, version 1 -> 2\n    count: 1 -> 2\n", run.Out.ToString());
        Assert.Equal(ExitCode.NotFound, (await CliRun.Of(daemon, "component", "diff", "web", "--from", "7")).ExitCode);

        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply { Versions = { 2 }, Components = { new ComponentDiff { Name = "web", Change = "changed" } } });
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.Of(daemon, "component", "rollback", "web")).ExitCode);
        run = await CliRun.Of(daemon, "component", "rollback", "web", "--yes");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("'pryvd component export web' prints the file of the running version", run.Error.ToString(), StringComparison.Ordinal);
        var asked = Assert.Single(daemon.Of<ApplyComponentsRequest>());
        Assert.Equal(("web", 1L, 2L), (asked.Former.Component, asked.Former.Version, asked.SeenVersions.Single()));
    }

    [Fact]
    public async Task A_file_with_faults_is_refused_before_its_image_is_looked_for()
    {
        const string fault = "web.yaml:3:1: there is no key 'port' here. Did you mean 'ports'?";
        await using var daemon = await FakeDaemon.Started();
        daemon.On<PlanComponentsRequest>(_ => throw FakeDaemon.Refusal(StatusCode.InvalidArgument, fault)).Hang<TakeImageRequest>();
        await File.WriteAllTextAsync(Path_, "component: web\nimage: example/web:1\nport: 80\n");

        var run = await CliRun.Of(daemon, "component", "apply", Path_, "--yes");
        Assert.NotEqual(ExitCode.Done, run.ExitCode);
        Assert.Contains(fault, run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.Of<TakeImageRequest>());
    }

    [Fact]
    public async Task A_compose_file_is_applied_as_the_component_that_it_makes_and_brings_the_secrets_that_are_new()
    {
        await using var daemon = await HealthyWaitTests.Applying();
        HealthyWaitTests.Shows(daemon, HealthyWaitTests.Web(HealthyWaitTests.One("web/0", "healthy")));
        daemon.On<ListVarsRequest>(_ => new ListVarsReply { Vars = { Secret("OLD_PASSWORD", "same"), new Var { Key = "OPEN_PASSWORD", Json = "\"open\"" } } });
        daemon.On<SetVarsRequest>(_ => new WriteReply());
        daemon.On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Refusal(StatusCode.NotFound, "none"));
        await File.WriteAllTextAsync(_folder.In(".env"), "OLD_PASSWORD=same\nNEW_PASSWORD=geheim\nOPEN_PASSWORD=open\n");
        await File.WriteAllTextAsync(_folder.In("compose.yaml"), "name: web\nservices: { app: { build: ., x-pryvd: { command: [run] }, environment: ['A=${OLD_PASSWORD}', 'B=${NEW_PASSWORD}', 'C=${OPEN_PASSWORD}'] } }\n");
        daemon.On<TakeImageRequest>(_ => new ArtifactContent { Sha256 = new string('1', 64), ImageId = "sha256:1" });

        var run = await CliRun.Of(daemon, "component", "apply", _folder.In("compose.yaml"), "--yes");
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Contains("+ secret NEW_PASSWORD of web\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("docker compose build", run.Error.ToString(), StringComparison.Ordinal);
        var set = Assert.Single(daemon.Of<SetVarsRequest>());
        Assert.Equal(["component/web NEW_PASSWORD \"geheim\" True", "component/web OPEN_PASSWORD \"open\" True"], set.Vars.Select(item => $"{item.Scope} {item.Key} {item.Json} {item.Secret}"));
        Assert.StartsWith("component: web\n", daemon.Of<ApplyComponentsRequest>()[0].Files[0].Yaml, StringComparison.Ordinal);
        Assert.Contains("command: [run]", daemon.Of<ApplyComponentsRequest>()[0].Files[0].Yaml, StringComparison.Ordinal);
    }

    /// <summary>The running version and every version that a rollback can restore must keep their passwords.</summary>
    [Fact]
    public async Task Another_password_gets_another_variable_and_the_former_one_goes_with_the_last_version_that_names_it()
    {
        await using var daemon = await HealthyWaitTests.Applying();
        HealthyWaitTests.Shows(daemon, HealthyWaitTests.Web(HealthyWaitTests.One("web/0", "healthy")));
        var set = new List<Var> { Secret("DB_PASSWORD", "first"), Secret("DB_PASSWORD_2", "second"), Secret("MAIL_TOKEN", "mine"), Secret("BY_HAND", "mine"), new() { Key = "DB_PASSWORD_9", Json = "9" } };
        string[][] named = [["DB_PASSWORD", "DB_PASSWORD_2", "MAIL_TOKEN"], ["DB_PASSWORD", "DB_PASSWORD_2", "MAIL_TOKEN"], ["DB_PASSWORD", "DB_PASSWORD_2", "DB_PASSWORD_3"], ["DB_PASSWORD_2", "DB_PASSWORD_3"]];
        daemon.On<ListVarsRequest>(_ => new ListVarsReply { Vars = { set } });
        daemon.On<SetVarsRequest>(asked => { set.AddRange(asked.Vars.Select(item => new Var { Key = item.Key, Json = item.Json, Secret = true })); return new WriteReply(); });
        daemon.On<DeleteVarRequest>(asked => { set.RemoveAll(item => item.Key == asked.Key); return new WriteReply(); });
        daemon.On<GetComponentHistoryRequest>(_ => new GetComponentHistoryReply { Versions = { new ComponentVersion { SpecJson = SpecOf(named[daemon.Of<ApplyComponentsRequest>().Count]) } } });
        daemon.On<TakeImageRequest>(_ => new ArtifactContent { Sha256 = new string('1', 64), ImageId = "sha256:1" });

        Assert.Equal("", await Applied("second", "first"));
        Assert.Equal("+ secret DB_PASSWORD_3 of web", await Applied("second", "third"));
        Assert.Equal("- secret DB_PASSWORD of web", await Applied("third"));
        Assert.Equal(["DB_PASSWORD_2", "MAIL_TOKEN", "BY_HAND", "DB_PASSWORD_9", "DB_PASSWORD_3"], set.Select(item => item.Key));
        Assert.Contains("${var.DB_PASSWORD_3}", daemon.Of<ApplyComponentsRequest>()[^1].Files[0].Yaml, StringComparison.Ordinal);

        async Task<string> Applied(params string[] passwords)
        {
            var services = passwords.Select((password, i) => $"  db{i}: {{ image: db, x-pryvd: {{ command: [run] }}, environment: {{ DB_PASSWORD: {password} }} }}\n");
            await File.WriteAllTextAsync(_folder.In("compose.yaml"), $"name: web\nservices:\n{string.Concat(services)}");
            var run = await CliRun.Of(daemon, "component", "apply", _folder.In("compose.yaml"), "--yes");
            Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
            return string.Join(',', run.Out.ToString().Split('\n').Where(line => line.Contains(" secret ", StringComparison.Ordinal)));
        }
    }

    private static Var Secret(string key, string value) => new() { Key = key, Json = $"\"{value}\"", Secret = true };

    private static string SpecOf(IEnumerable<string> variables) =>
        SpecJson.Write(SpecFiles.Read([new SpecFile("", $"component: web\ncommand: [/bin/web, {string.Join(", ", variables.Select(name => $"'${{var.{name}}}'"))}]\n", new Dictionary<string, ArtifactFacts>())]).Specs[0]);

    [Fact]
    public async Task A_byte_order_mark_is_no_part_of_a_file()
    {
        await File.WriteAllBytesAsync(Path_, [.. System.Text.Encoding.UTF8.Preamble, .. System.Text.Encoding.UTF8.GetBytes(Yaml)]);
        await using var daemon = await HealthyWaitTests.Applying();
        Assert.Equal(ExitCode.Done, (await CliRun.Of(daemon, "component", "apply", Path_, "--yes")).ExitCode);
        Assert.Equal(Yaml, daemon.Of<ApplyComponentsRequest>()[0].Files[0].Yaml);
    }

    [Fact]
    public async Task Apply_shows_what_becomes_of_instances_also_when_it_does_not_ask()
    {
        await using var daemon = await HealthyWaitTests.Applying();
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply { Decisions = { new PlannedDecision { Action = "place", Instance = "web/1", Node = "n2", Reason = "its data is there" } } });
        var run = await CliRun.Of(daemon, "component", "apply", Path_, "--yes", "--detach");
        Assert.Contains("~ component web (changed)\n  place web/1 on n2: its data is there\n", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Apply_asks_first_and_a_no_changes_nothing()
    {
        await using var daemon = await HealthyWaitTests.Applying();
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply { Components = { new ComponentDiff { Name = "web", Change = "new" } } });
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.Of(daemon, "component", "apply", Path_)).ExitCode);
        var no = new CliRun(daemon) { CanAsk = true }.Typing("n\n");
        Assert.Equal(ExitCode.Failed, await no.Go(["component", "apply", Path_]));
        Assert.Empty(daemon.Of<ApplyComponentsRequest>());
        var yes = new CliRun(daemon) { CanAsk = true }.Typing("y\n");
        Assert.Equal(ExitCode.Done, await yes.Go(["component", "apply", Path_]));
        Assert.Single(daemon.Of<ApplyComponentsRequest>());
    }

    [Fact]
    public async Task Detached_it_returns_at_once_and_its_json_has_the_versions()
    {
        await using var daemon = await HealthyWaitTests.Applying();
        var run = await CliRun.Of(daemon, "component", "apply", Path_, "--yes", "--detach", "-o", "json");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("\"version\": 2", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.Of<WatchComponentsRequest>());
    }

    [Fact]
    public async Task An_artifact_beside_the_file_goes_with_its_checksum()
    {
        await File.WriteAllTextAsync(_folder.In("web.zip"), "content");
        await File.WriteAllTextAsync(Path_, Yaml + "artifact: web.zip\n");
        await using var daemon = await HealthyWaitTests.Applying();
        daemon.On<FindArtifactRequest>(_ => new FindArtifactReply { Found = true });
        Assert.Equal(ExitCode.Done, (await CliRun.Of(daemon, "component", "apply", Path_, "--yes")).ExitCode);
        var given = daemon.Of<ApplyComponentsRequest>()[0].Files[0].Artifacts["web.zip"];
        Assert.Equal(("ed7002b439e9ac845f22357d822bac1444730fbdb6016d3ec9432297b9ec9f73", 7), (given.Sha256, given.Size));
        Assert.Equal(given.Sha256, daemon.Of<FindArtifactRequest>()[0].Sha256);
    }
}
