using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>R1, R5: tests the requests, waits and output of the component verbs.</summary>
public sealed class ComponentVerbTests : IDisposable
{
    private const string Yaml = "component: web\ncommand: [/bin/web]\n";

    private readonly TemporaryFolder _folder = new();

    public ComponentVerbTests() => File.WriteAllText(_folder.In("web.yaml"), Yaml);

    private string Path_ => _folder.In("web.yaml");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("component list --stale", """{ "mode": { "stale": true } }""")]
    [InlineData("component start core", """{ "requestId": "id-1", "target": "core", "change": "start" }""")]
    [InlineData("component pause core", """{ "requestId": "id-1", "target": "core", "change": "pause" }""")]
    [InlineData(
        "component resume core",
        """{ "requestId": "id-1", "target": "core", "change": "resume", "withinBudget": true }"""
    )]
    [InlineData(
        "component resume core --force",
        """{ "requestId": "id-1", "target": "core", "change": "resume", "force": true }"""
    )]
    [InlineData("component promote core", """{ "requestId": "id-1", "target": "core", "change": "promote" }""")]
    [InlineData(
        "component restart core/0 --detach",
        """{ "requestId": "id-1", "target": "core/0", "change": "restart", "withinBudget": true }"""
    )]
    [InlineData(
        "component delete core --if-version 3 --yes --detach",
        """{ "requestId": "id-1", "name": "core", "ifVersion": "3", "data": "expires" }"""
    )]
    [InlineData("component explain core/0", """{ "instance": "core/0", "mode": { } }""")]
    [InlineData("component explain core/0 --stale", """{ "instance": "core/0", "mode": { "stale": true } }""")]
    [InlineData("component adopt core/1 --from /srv/core", """{ "instance": "core/1", "adopt": "/srv/core" }""")]
    [InlineData("component adopt core/1 --from n3:/srv/core", """{ "instance": "core/1", "adopt": "/srv/core", "node": "n3" }""")]
    [InlineData("component forget-data core/1 --yes", """{ "instance": "core/1", "forget": true }""")]
    [InlineData("component forget-data core/1 --to n3 --yes", """{ "instance": "core/1", "forget": true, "node": "n3" }""")]
    [InlineData("route list", "{ }")]
    public async Task A_verb_sends_the_request_that_its_arguments_describe(string line, string request)
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, line.Split(' '));
        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Equal(request, JsonFormatter.Default.Format(daemon.Requests.Last()));
    }

    [Theory]
    [InlineData("show web/1", "web/1")]
    [InlineData("show web", "web/0")]
    [InlineData("explain web/1", "web/1")]
    public async Task An_instance_that_exited_is_shown_with_the_last_lines_of_its_output(string line, string first)
    {
        await using var daemon = await DaemonWithCrashLoop();
        daemon.OnStream<ReadLogsRequest>(
            (request, write, _) =>
                write(
                    new LogLines
                    {
                        Lines =
                        {
                            Enumerable
                                .Range(1, 30)
                                .Select(i => new LogLine
                                {
                                    Text = ByteString.CopyFromUtf8(i == 30 ? new string('x', 9_000) : $"line {i}"),
                                }),
                        },
                    }
                )
        );
        string[] arguments = ["component", .. line.Split(' ')];
        var run = await CliRun.RunAsync(daemon, arguments);

        Assert.True(run.ExitCode == ExitCode.Done, run.Error.ToString());
        Assert.Contains(first, run.Out.ToString(), StringComparison.Ordinal);
        Assert.EndsWith($"\n  line 28\n  line 29\n  {new string('x', 500)}\n", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "last output of web/1; 'pryvd logs web/1' shows more:\n  line 11\n",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Equal(
            ("web/1", 20, false),
            daemon.RequestsOf<ReadLogsRequest>().Select(request => (request.Instance, request.Tail, request.Follow)).Single()
        );

        daemon.OnStreamReject<ReadLogsRequest>(
            new RpcException(new Status(StatusCode.Unavailable, "Node n1 cannot be reached."))
        );
        run = await CliRun.RunAsync(daemon, arguments);
        Assert.Equal(
            (ExitCode.Done, "note: the last output of web/1 cannot be shown: Node n1 cannot be reached.\n"),
            (run.ExitCode, run.Error.ToString())
        );
        Assert.Contains("exit code 1", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_running_instance_is_shown_without_its_output_and_a_missing_one_is_not_found()
    {
        await using var daemon = await DaemonWithCrashLoop();
        var run = await CliRun.RunAsync(daemon, "component", "show", "web/0");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.DoesNotContain("web/1", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Done, (await CliRun.RunAsync(daemon, "component", "show", "web", "-o", "json")).ExitCode);
        Assert.Equal(ExitCode.NotFound, (await CliRun.RunAsync(daemon, "component", "show", "web/2")).ExitCode);
        Assert.Empty(daemon.RequestsOf<ReadLogsRequest>());
    }

    [Fact]
    public async Task An_unplaced_instance_is_shown_with_the_command_that_explains_why()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component
            {
                Name = "web",
                Instances =
                {
                    new Instance { Id = "web/0", State = "pending" },
                },
            },
        });
        Assert.Contains(
            "'pryvd explain web/0' shows what it is waiting for",
            (await CliRun.RunAsync(daemon, "component", "show", "web")).Out.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Scale_requests_a_count_and_reports_the_result()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ScaleComponentRequest>(_ => new ApplyComponentsReply
        {
            Components =
            {
                new ComponentDiff { Name = "core", Change = "changed" },
            },
            Versions = { 4 },
        });
        var run = await CliRun.RunAsync(daemon, "component", "scale", "core=3", "--detach");

        Assert.Equal(
            (ExitCode.Done, "core has 3 instances now; 'pryvd show core' shows the progress.\n"),
            (run.ExitCode, run.Out.ToString())
        );
        Assert.Equal(
            """{ "requestId": "id-1", "name": "core", "count": 3 }""",
            JsonFormatter.Default.Format(daemon.Requests.Last())
        );
    }

    [Theory]
    [InlineData("core=2", "core/1 gets none of the data of core/0: it starts with an empty folder, and db of its own")]
    [InlineData("core=3", "core/1 to core/2 get none of the data of core/0: each starts with an empty folder, and db of its own")]
    [InlineData("core=1", "")]
    [InlineData("core=1001", "")]
    public async Task Scale_says_what_new_instances_will_have(string target, string expected)
    {
        await using var daemon = await FakeDaemon.Started();
        var spec = new Pryvd.Model.Components.ComponentSpec
        {
            Name = "core",
            Count = 1,
            Command = [],
            Parts =
            [
                new()
                {
                    Name = "db",
                    Count = 1,
                    Command = ["x"],
                    Folders = new SortedDictionary<string, string> { ["db"] = "/db" },
                },
            ],
        };
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = new Component { Name = "core", SpecJson = Pryvd.Model.Components.SpecJson.Write(spec) },
        });
        daemon.On<ScaleComponentRequest>(_ => new ApplyComponentsReply { Versions = { 4 } });
        Assert.Equal(
            expected,
            (await CliRun.RunAsync(daemon, "component", "scale", target, "--detach")).Error.ToString() is { Length: > 0 } note
                ? note[6..Math.Min(note.Length, expected.Length + 6)]
                : ""
        );

        var interactive = new CliRun(daemon) { CanPrompt = true, OutIsTerminal = true }.WithInput("n\n");
        await interactive.ExecuteAsync(["component", "scale", target, "--detach"]);
        Assert.Equal(expected == "", interactive.ExitCode == ExitCode.Done);
    }

    [Fact]
    public async Task Invariant_11_data_is_abandoned_only_after_confirmation_and_the_list_shows_how_to_recover()
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, "component", "forget-data", "core/1");
        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains("All its previous data is abandoned", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(daemon.Requests);

        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components =
            {
                new Component
                {
                    Name = "core",
                    Instances =
                    {
                        new Instance
                        {
                            Id = "core/1",
                            Node = "n2",
                            State = "data_lost",
                            Detail = "do this or that",
                        },
                    },
                },
            },
        });
        run = await CliRun.RunAsync(daemon, "component", "list");
        Assert.Contains("has lost its data on n2: do this or that", run.Error.ToString(), StringComparison.Ordinal);
    }

    /// <summary>The standby then starts over from the empty folder, so its data is soon lost too.</summary>
    [Theory]
    [InlineData(2_000, 0, "'pryvd failover core/1' fails over to its standby on node n3")]
    [InlineData(0, 1_000, "'pryvd backup restore core/1' restores its backup of")]
    [InlineData(0, 1_001, "node n2 was restored from a disk image of")]
    public async Task Invariant_11_the_prompt_to_abandon_data_names_the_copies_that_exist(
        int standbyMs,
        int diskMs,
        string expected
    )
    {
        var lost = new Instance
        {
            Id = "core/1",
            Node = "n2",
            State = "data_lost",
            SavedMs = 1_000,
            DiskMs = diskMs,
            Standby = new Standby { Node = "n3", MomentMs = standbyMs },
        };
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components =
            {
                new Component { Name = "core", Instances = { lost } },
            },
        });
        var run = new CliRun(daemon) { CanPrompt = true }.WithInput("n\n");
        Assert.Equal(ExitCode.Failed, await run.ExecuteAsync(["component", "forget-data", "core/1"]));
        Assert.Contains(expected, run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plan_tells_by_its_exit_code_whether_something_would_change()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Components =
            {
                new ComponentDiff { Name = "web", Change = "unchanged" },
            },
        });
        Assert.Equal(0, (await CliRun.RunAsync(daemon, "component", "plan", Path_)).ExitCode);

        daemon.On<PlanComponentsRequest>(_ => new PlanComponentsReply
        {
            Components =
            {
                new ComponentDiff
                {
                    Name = "web",
                    Change = "changed",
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
            },
            Decisions =
            {
                new PlannedDecision
                {
                    Action = "place",
                    Instance = "web/1",
                    Node = "n2",
                    Reason = "spread",
                },
            },
            Waits =
            {
                new PlanWait { Instance = "web/2", Reason = "no node has the tag" },
            },
        });
        var run = await CliRun.RunAsync(daemon, "component", "plan", Path_);
        Assert.Equal(1, run.ExitCode);
        Assert.Equal(
            "~ component web (changed)\n    count: 1 -> 2\n  place web/1 on n2: spread\n  web/2 waits: no node has the tag\n",
            run.Out.ToString()
        );

        daemon.On<PlanComponentsRequest>(_ =>
            throw new RpcException(new Status(StatusCode.InvalidArgument, "web.yaml:1:1: one\nweb.yaml:2:1: two"))
        );
        run = await CliRun.RunAsync(daemon, "component", "plan", Path_);
        Assert.Equal((255, "error: web.yaml:1:1: one\nerror: web.yaml:2:1: two\n"), (run.ExitCode, run.Error.ToString()));
    }

    [Theory]
    [InlineData("healthy", "stopping +1/1 .* 2023-11-14")]
    [InlineData("stopped", "stopped +0/1 .* 2023-11-14")]
    [InlineData("unknown", "stopped +0/1 +0 +n1 *$")]
    public async Task A_list_shows_the_actual_state_and_not_only_the_desired_state(string state, string shown)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components =
            {
                new Component
                {
                    Name = "web",
                    Stopped = true,
                    Instances =
                    {
                        new Instance
                        {
                            Id = "web/0",
                            Node = "n1",
                            State = state,
                            SinceMs = 1_700_000_000_000,
                        },
                    },
                },
            },
        });
        Assert.Matches($"web +{shown}", (await CliRun.RunAsync(daemon, "component", "list")).Out.ToString().TrimEnd('\n'));
    }

    [Fact]
    public async Task R5_a_list_does_not_hide_an_update_that_is_halted()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components = { HealthyWaitTests.WithUpdate("halted", "web/0 is crash_loop", HealthyWaitTests.Web()) },
        });
        var run = await CliRun.RunAsync(daemon, "component", "list");
        Assert.Contains("no instances, halted", run.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("the update of web is halted: web/0 is crash_loop", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Promote_says_when_the_update_is_paused_nevertheless()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ChangeComponentRequest>(_ => new WriteReply { Index = 7 });
        daemon.On<GetComponentRequest>(_ => new GetComponentReply
        {
            Component = HealthyWaitTests.WithUpdate("paused", "", HealthyWaitTests.Web()),
        });
        var run = await CliRun.RunAsync(daemon, "component", "promote", "web");
        Assert.Contains(
            "paused: the update continues after 'pryvd component resume web'",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    /// <summary>Starts a fake daemon with one healthy instance and one in a crash loop.</summary>
    private static async Task<FakeDaemon> DaemonWithCrashLoop()
    {
        var crashing = HealthyWaitTests.NewInstance("web/1", "crash_loop");
        crashing.Detail = "exit code 1";
        return (await FakeDaemon.Started())
            .On<GetComponentRequest>(_ => new GetComponentReply
            {
                Component = new Component
                {
                    Name = "web",
                    Instances = { HealthyWaitTests.NewInstance("web/0", "healthy"), crashing },
                },
            })
            .On<ExplainInstanceRequest>(_ => new ExplainInstanceReply { Instance = crashing });
    }
}
