using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>V5: 'top' shows the cluster on one screen, with alerts first.</summary>
public sealed class TopTests
{
    private static readonly StatusReply WithoutQuorum = new()
    {
        State = "running",
        Cluster = "prod",
        Node = "n1",
        Info = new ReadInfo { Stale = true, AgeMs = 12_000 },
    };

    [Fact]
    public async Task A_pipe_gets_the_page_once()
    {
        await using var daemon = await Started(StatusPageTests.Healthy());

        var run = await CliRun.RunAsync(daemon, "top");

        Assert.Equal(
            """
            prod  n2 leads  nodes: 2  instances: 1 of 2 healthy

            ALERTS
            NAME     STATE        REASON
            n2       dead
            core/1   crash_loop   exit code 1

            NODES
            NAME   STATE   DATACENTER   HEALTHY   CPU    MEMORY   DISK   NETWORK    OTHER PROGRAMS
            n1     ready   a            1/1       25 %   38 %     41 %   1.2 MB/s   0.25 cores, 2.9 GB
            n2     dead    a            0/1

            COMPONENTS
            NAME   STATE      HEALTHY   VERSION   CORES   MEMORY   DATA     DISK TRAFFIC   STANDBY WAIT
            core   degraded   1/2       3         0.25    123 MB   7.0 GB   45 MB/s

            """.ReplaceLineEndings("\n"),
            run.Out.ToString()
        );
    }

    [Fact]
    public async Task A_terminal_is_redrawn_until_Ctrl_C_and_then_restored()
    {
        await using var daemon = await Started(WithoutQuorum);
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon) { OutIsTerminal = true };

        var running = run.ExecuteAsync(["top"], stop.Token);
        await run.Out.WaitForAsync("This view shows the state of n1 from 12 s ago.");
        daemon.On<StatusRequest>(_ => StatusPageTests.Healthy());
        await run.Out.WaitForAsync("n2 leads");
        await daemon.Crash();
        await run.Out.WaitForAsync("The daemon is not responding");
        await stop.CancelAsync();

        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.EndsWith("\u001b[?1049l", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task R5_an_update_that_needs_an_operator_is_an_alert()
    {
        await using var daemon = await Started(StatusPageTests.Healthy());
        daemon.On<ListComponentsRequest>(_ => new ListComponentsReply
        {
            Components =
            {
                HealthyWaitTests.WithUpdate(
                    "halted",
                    "web/0 is failed",
                    HealthyWaitTests.Web(HealthyWaitTests.NewInstance("web/0", "healthy"))
                ),
            },
        });

        var run = await CliRun.RunAsync(daemon, "top");

        Assert.Matches("\nweb +halted +web/0 is failed\n", run.Out.ToString());
        Assert.Matches("\nweb +healthy, halted +1/1 ", run.Out.ToString());
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task Top_exits_at_the_timeout()
    {
        await using var daemon = await Started(StatusPageTests.Healthy());
        var run = new CliRun(daemon) { OutIsTerminal = true };

        Assert.Equal(ExitCode.Done, await run.ExecuteAsync(["top", "--timeout", "3s"]).WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.EndsWith("\u001b[?1049l", run.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lines_that_do_not_fit_on_the_terminal_are_counted()
    {
        await using var daemon = await Started(StatusPageTests.Healthy());
        daemon.On<ListNodesRequest>(_ => new ListNodesReply
        {
            Nodes =
            {
                Enumerable
                    .Range(1, 100)
                    .Select(n => new Node
                    {
                        Name = $"n{n}",
                        State = "ready",
                        Datacenter = "a",
                    }),
            },
        });
        var run = new CliRun(daemon) { OutIsTerminal = true };

        using var stop = new CancellationTokenSource();
        var running = run.ExecuteAsync(["top"], stop.Token);
        await run.Out.WaitForAsync("more lines");
        await stop.CancelAsync();
        await running.WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Matches(@"\(\d+ more lines; enlarge the window to see them\)", run.Out.ToString());
        Assert.DoesNotContain("n99", run.Out.ToString(), StringComparison.Ordinal);
    }

    private static async Task<FakeDaemon> Started(StatusReply status)
    {
        var daemon = await FakeDaemon.Started();
        return daemon
            .On<StatusRequest>(_ => status)
            .On<ListNodesRequest>(_ => new ListNodesReply
            {
                Nodes =
                {
                    new Node
                    {
                        Name = "n1",
                        State = "ready",
                        Datacenter = "a",
                    },
                    new Node
                    {
                        Name = "n2",
                        State = "dead",
                        Datacenter = "a",
                    },
                },
            })
            .On<ListJobsRequest>(_ => new ListJobsReply())
            .On<GetFiguresRequest>(_ => new GetFiguresReply
            {
                Missing = { "n2" },
                Figures =
                {
                    new SubjectFigures
                    {
                        Subject = "node/n1",
                        Cpu = { 0.5f },
                        Memory = { 3e9f },
                        Disk = { 41e9f },
                        Network = { 1.2e6f },
                        CpuMost = 2,
                        MemoryMost = 8e9f,
                        DiskMost = 100e9f,
                    },
                    new SubjectFigures
                    {
                        Subject = "instance/core/0",
                        Cpu = { 0.25f },
                        Memory = { 123e6f },
                        Disk = { 45e6f },
                        SpaceBytes = 7_000_000_000,
                    },
                },
            })
            .On<ListComponentsRequest>(_ => new ListComponentsReply
            {
                Components =
                {
                    new Component
                    {
                        Name = "core",
                        Version = 3,
                        Instances =
                        {
                            new Instance
                            {
                                Id = "core/0",
                                Node = "n1",
                                State = "healthy",
                            },
                            new Instance
                            {
                                Id = "core/1",
                                Node = "n2",
                                State = "crash_loop",
                                Detail = "exit code 1",
                            },
                        },
                    },
                },
            });
    }
}
