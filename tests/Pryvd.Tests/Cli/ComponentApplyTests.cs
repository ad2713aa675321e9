using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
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
    public async Task R5_history_and_diff_show_the_changes_and_rollback_restores_a_version()
    {
        const string spec =
            """{"name":"web","count":COUNT,"driver":"process","artifact":null,"command":["/bin/web"],"prepare":[],"environment":"""
            + """{},"ports":[],"checks":[],"resources":{"cpu_millis":0,"memory_mb":0},"constraints":[],"spread":"""
            + """[],"home":"wait","exclusive":true,"restart":{"first_delay_ms":500,"last_delay_ms":30000,"loop_crashes":5,"loop_window_ms":"""
            + """60000,"unhealthy":true},"stop":{"signal":"SIGTERM","grace_ms":10000},"user":null,"priority":50,"routes":"""
            + """[],"logs":{"file_bytes":16777216,"files":4}}""";
        await using var daemon = await HealthyWaitTests.StartDaemon();
        daemon.On<GetComponentHistoryRequest>(_ => new GetComponentHistoryReply
        {
            RollbackTo = 1,
            Versions =
            {
                new ComponentVersion
                {
                    Version = 2,
                    TimeMs = 1_763_690_400_123,
                    Actor = "0@n1",
                    Cause = "component apply",
                    Fate = "open",
                    SpecJson = spec.Replace("COUNT", "2", StringComparison.Ordinal),
                    Fields =
                    {
                        new FieldDiff
                        {
                            Path = "count",
                            Old = "1",
                            New = "2",
                        },
                    },
                },
                new ComponentVersion
                {
                    Version = 1,
                    Fate = "failed",
                    Reason = "web/0 crashed",
                    SpecJson = spec.Replace("COUNT", "1", StringComparison.Ordinal),
                },
            },
        });
        var run = await CliRun.RunAsync(daemon, "component", "history", "web");
        Assert.Matches("2 +2025-11-21.* root@n1 +current +count +component apply", run.Out.ToString());
        Assert.Matches("1 +failed +web/0 crashed", run.Out.ToString());
        run = await CliRun.RunAsync(daemon, "component", "diff", "web");
        Assert.Equal("component web, version 1 -> 2\n    count: 1 -> 2\n", run.Out.ToString());
        Assert.Equal(ExitCode.NotFound, (await CliRun.RunAsync(daemon, "component", "diff", "web", "--from", "7")).ExitCode);

        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Versions = { 2 },
            Components =
            {
                new ComponentDiff { Name = "web", Change = "changed" },
            },
        });
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.RunAsync(daemon, "component", "rollback", "web")).ExitCode);
        run = await CliRun.RunAsync(daemon, "component", "rollback", "web", "--yes");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains(
            "'pryvd component export web' prints the file of the running version",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
        var request = Assert.Single(daemon.RequestsOf<ApplyComponentsRequest>());
        Assert.Equal(("web", 1L, 2L), (request.Former.Component, request.Former.Version, request.SeenVersions.Single()));
    }

    [Fact]
    public async Task An_invalid_file_is_rejected_before_its_image_is_fetched()
    {
        const string error = "web.yaml:3:1: there is no key 'port' here. Did you mean 'ports'?";
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<PlanComponentsRequest>(_ => throw FakeDaemon.Rejection(StatusCode.InvalidArgument, error))
            .Hang<TakeImageRequest>();
        await File.WriteAllTextAsync(Path_, "component: web\nimage: example/web:1\nport: 80\n");

        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes");
        Assert.NotEqual(ExitCode.Done, run.ExitCode);
        Assert.Contains(error, run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.RequestsOf<TakeImageRequest>());
    }

    [Fact]
    public async Task A_compose_file_is_applied_as_a_component_and_sets_its_new_secrets()
    {
        await using var daemon = await HealthyWaitTests.StartDaemon();
        HealthyWaitTests.WatchSends(daemon, HealthyWaitTests.Web(HealthyWaitTests.NewInstance("web/0", "healthy")));
        daemon.On<ListVarsRequest>(_ => new ListVarsReply
        {
            Vars =
            {
                Secret("OLD_PASSWORD", "same"),
                new Var { Key = "OPEN_PASSWORD", Json = "\"open\"" },
            },
        });
        daemon.On<CompareSecretsRequest>(_ => new CompareSecretsReply
        {
            Matches = { ["OLD_PASSWORD"] = Pryvd.Planning.ReplacedSecrets.HashOf("same") },
        });
        daemon.On<GetComponentHistoryRequest>(_ => throw FakeDaemon.Rejection(StatusCode.NotFound, "none"));
        await File.WriteAllTextAsync(_folder.In(".env"), "OLD_PASSWORD=same\nNEW_PASSWORD=geheim\nOPEN_PASSWORD=open\n");
        await File.WriteAllTextAsync(
            _folder.In("compose.yaml"),
            "name: web\nservices: { app: { build: ., x-pryvd: { command: [run] }, environment: ['A=${OLD_PASSWORD}', "
                + "'B=${NEW_PASSWORD}', 'C=${OPEN_PASSWORD}'] } }\n"
        );
        daemon.On<TakeImageRequest>(_ => new ArtifactContent { Sha256 = new string('1', 64), ImageId = "sha256:1" });

        var run = await CliRun.RunAsync(daemon, "component", "apply", _folder.In("compose.yaml"), "--yes", "--no-build");
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Contains("+ secret NEW_PASSWORD of web\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("secret OLD_PASSWORD", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Equal(
            ["NEW_PASSWORD=geheim", "OLD_PASSWORD=same", "OPEN_PASSWORD=open"],
            daemon
                .RequestsOf<ApplyComponentsRequest>()[0]
                .Project.Secrets.Select(item => $"{item.Key}={item.Value}")
                .Order(StringComparer.Ordinal)
        );
        Assert.StartsWith(
            "component: web\n",
            daemon.RequestsOf<ApplyComponentsRequest>()[0].Files[0].Yaml,
            StringComparison.Ordinal
        );
        Assert.Contains("command: [run]", daemon.RequestsOf<ApplyComponentsRequest>()[0].Files[0].Yaml, StringComparison.Ordinal);
    }

    private static Var Secret(string key, string value) =>
        new()
        {
            Key = key,
            Json = $"\"{value}\"",
            Secret = true,
        };

    [Fact]
    public async Task A_byte_order_mark_is_stripped()
    {
        await File.WriteAllBytesAsync(
            Path_,
            [.. System.Text.Encoding.UTF8.Preamble, .. System.Text.Encoding.UTF8.GetBytes(Yaml)]
        );
        await using var daemon = await HealthyWaitTests.StartDaemon();
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes")).ExitCode);
        Assert.Equal(Yaml, daemon.RequestsOf<ApplyComponentsRequest>()[0].Files[0].Yaml);
    }

    [Fact]
    public async Task Apply_shows_the_planned_decisions_even_without_a_prompt()
    {
        await using var daemon = await HealthyWaitTests.StartDaemon();
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Decisions =
            {
                new PlannedDecision
                {
                    Action = "place",
                    Instance = "web/1",
                    Node = "n2",
                    Reason = "its data is there",
                },
            },
        });
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes", "--detach");
        Assert.Contains(
            "~ component web (changed)\n  place web/1 on n2: its data is there\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Apply_asks_first_and_a_no_changes_nothing()
    {
        await using var daemon = await HealthyWaitTests.StartDaemon();
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Components =
            {
                new ComponentDiff { Name = "web", Change = "new" },
            },
        });
        Assert.Equal(ExitCode.WrongUsage, (await CliRun.RunAsync(daemon, "component", "apply", Path_)).ExitCode);
        var no = new CliRun(daemon) { CanPrompt = true }.WithInput("n\n");
        Assert.Equal(ExitCode.Failed, await no.ExecuteAsync(["component", "apply", Path_]));
        Assert.Empty(daemon.RequestsOf<ApplyComponentsRequest>());
        var yes = new CliRun(daemon) { CanPrompt = true }.WithInput("y\n");
        Assert.Equal(ExitCode.Done, await yes.ExecuteAsync(["component", "apply", Path_]));
        Assert.Single(daemon.RequestsOf<ApplyComponentsRequest>());
    }

    [Fact]
    public async Task Detached_it_returns_at_once_and_its_json_has_the_versions()
    {
        await using var daemon = await HealthyWaitTests.StartDaemon();
        var run = await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes", "--detach", "-o", "json");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Contains("\"version\": 2", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.RequestsOf<WatchComponentsRequest>());
    }

    [Fact]
    public async Task An_artifact_next_to_the_file_is_sent_with_its_checksum()
    {
        await File.WriteAllTextAsync(_folder.In("web.zip"), "content");
        await File.WriteAllTextAsync(Path_, Yaml + "artifact: web.zip\n");
        await using var daemon = await HealthyWaitTests.StartDaemon();
        daemon.On<FindArtifactRequest>(_ => new FindArtifactReply { Found = true });
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(daemon, "component", "apply", Path_, "--yes")).ExitCode);
        var artifact = daemon.RequestsOf<ApplyComponentsRequest>()[0].Files[0].Artifacts["web.zip"];
        Assert.Equal(("ed7002b439e9ac845f22357d822bac1444730fbdb6016d3ec9432297b9ec9f73", 7), (artifact.Sha256, artifact.Size));
        Assert.Equal(artifact.Sha256, daemon.RequestsOf<FindArtifactRequest>()[0].Sha256);
    }
}
