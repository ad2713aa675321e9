using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>R9: tests what commands show about the jobs that they start.</summary>
public sealed class JobVerbTests
{
    private static readonly Job Moving = new()
    {
        Id = 1,
        Kind = "move",
        Subjects = { "instance/core/0" },
        State = "running",
        Step = "copy",
        Steps = { "prepare", "copy", "stop", "rest", "give", "start", "keep" },
        Node = "n1",
        Actor = "0@n1",
        Cause = "the disk of n1 reports errors, and the machine is to be taken out of the rack before the weekend",
        StartedMs = 1_700_000_000_000,
        ChangedMs = 1_700_000_000_000,
    };

    [Fact]
    public async Task Job_show_keeps_names_and_values_side_by_side_on_80_columns()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetJobRequest>(_ => new GetJobReply { Job = Moving });
        var run = new CliRun(daemon)
        {
            OutIsTerminal = true,
            Width = 80,
            Environment = { ["NO_COLOR"] = "1" },
        };
        await run.ExecuteAsync(["job", "show", "1"]);

        Assert.Equal(
            """
            JOB        1
            kind       move
            of         instance/core/0
            state      copy
            steps      prepare, copy, stop, rest, give, start, keep
            works on   n1
            started    2023-11-14 22:13:20 by root@n1
            why        the disk of n1 reports errors, and the machine is to be taken out of
                       the rack before the weekend
            changed    2023-11-14 22:13:20

            """,
            run.Out.ToString()
        );
    }

    [Theory]
    [InlineData("component move core/0")]
    [InlineData("component switchover core/0")]
    [InlineData("user move ana")]
    [InlineData("node roll --run true --yes")]
    [InlineData("node drain n1")]
    [InlineData("job watch 1")]
    public async Task Ctrl_C_leaves_the_job_alone_and_says_so(string line)
    {
        await using var daemon = await FakeDaemon.Started();
        var (started, watched) = (new WriteReply { Versions = { 1 } }, new TaskCompletionSource());
        daemon
            .On<MoveInstanceRequest>(_ => started)
            .On<SwitchOverRequest>(_ => started)
            .On<MoveUserRequest>(_ => started)
            .On<RollNodesRequest>(_ => started)
            .On<OperateNodeRequest>(_ => started);
        daemon.On<GetNodeRequest>(_ => new GetNodeReply { Node = new Node { Name = "n1" } });
        daemon.OnStream<WatchJobRequest>(
            async (_, write, stop) =>
            {
                await write(new JobNews { Job = Moving });
                watched.SetResult();
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        daemon.OnStream<WatchComponentsRequest>((_, _, stop) => Task.Delay(Timeout.Infinite, stop));
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(line.Split(' '), stop.Token);
        await Task.WhenAny(watched.Task, running).WaitAsync(TimeSpan.FromSeconds(20));
        await stop.CancelAsync();

        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.EndsWith(
            "note: job 1 continues; 'pryvd job watch 1' follows it, 'pryvd job cancel 1' cancels it.\n",
            run.Error.ToString(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task A_node_is_drained_when_its_instances_are_healthy_elsewhere()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon
            .On<OperateNodeRequest>(_ => new WriteReply())
            .On<GetNodeRequest>(_ => new GetNodeReply { Node = new Node { Name = "n3" } });
        daemon.OnStream<WatchComponentsRequest>(
            async (_, write, stop) =>
            {
                await write(On("n3", "healthy"));
                await write(new ComponentNews { Synced = true });
                await write(On("n1", "starting"));
                await write(On("n1", "healthy"));
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        var run = await CliRun.RunAsync(daemon, "node", "drain", "n3");

        Assert.StartsWith(
            "core/0  n1  starting\ncore/0  n1  healthy\nn3 is drained: no instances are left on it",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
        Assert.Equal("", run.Error.ToString());
    }

    [Fact]
    public async Task A_list_distinguishes_drained_from_draining_nodes()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListNodesRequest>(_ => new ListNodesReply
        {
            Nodes =
            {
                new Node
                {
                    Name = "n1",
                    State = "draining",
                    Drained = true,
                },
                new Node { Name = "n2", State = "draining" },
            },
        });
        Assert.Matches(@"n1 +drained .*\nn2 +draining ", (await CliRun.RunAsync(daemon, "node", "list")).Out.ToString());
    }

    private static ComponentNews On(string node, string state) =>
        new()
        {
            Component = new Component
            {
                Name = "core",
                Instances =
                {
                    new Instance
                    {
                        Id = "core/0",
                        Node = node,
                        State = state,
                        Wanted = true,
                        Home = "anywhere",
                        Missing = state == "healthy" ? "" : $"is {state}",
                    },
                },
            },
        };
}
