using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;

namespace Pryvd.Tests.Cli;

/// <summary>O6, V5: an interrupted watch resumes from its last position, without gaps or repeats.</summary>
public sealed class WatchTests
{
    [Fact]
    public async Task Events_resume_from_the_last_position_after_a_crash_of_the_daemon()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchEventsRequest>(EventsAfter);
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["event", "watch", "--since", "1:1:0", "-o", "json"], stop.Token);
        await run.Out.WaitForAsync("1:2:0");
        await daemon.Crash();
        await run.Error.WaitForAsync("the watch was interrupted");
        await daemon.Start();
        await run.Out.WaitForAsync("1:3:0");
        await run.Error.WaitForAsync("the daemon is back");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.Equal(["1:1:0", "1:2:0"], daemon.RequestsOf<WatchEventsRequest>().Select(request => request.Since));
        Assert.Equal(2, run.Out.ToString().TrimEnd().Split('\n').Length);
    }

    [Fact]
    public async Task V5_followed_output_resumes_from_the_last_position_after_a_crash_of_the_daemon()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<ReadLogsRequest>(
            async (request, write, stop) =>
            {
                var line = new LogLine
                {
                    Stream = "stdout",
                    Text = Google.Protobuf.ByteString.CopyFromUtf8(request.After.Length == 0 ? "before" : "behind"),
                };
                await write(new LogLines { Lines = { line }, Position = request.After + "x" });
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["logs", "core/0", "-f"], stop.Token);
        await run.Out.WaitForAsync("before");
        await daemon.Crash();
        await run.Error.WaitForAsync("the watch was interrupted");
        await daemon.Start();
        await run.Out.WaitForAsync("behind");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.Equal(["", "x"], daemon.RequestsOf<ReadLogsRequest>().Select(request => request.After));
    }

    [Theory]
    [InlineData(StatusCode.ResourceExhausted)]
    [InlineData(StatusCode.Aborted)]
    public async Task A_reader_that_was_disconnected_for_being_slow_resumes_from_its_position(StatusCode code)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchEventsRequest>(
            async (request, write, stop) =>
            {
                await write(new Event { Position = request.Since == "1:1:0" ? "1:2:0" : "1:3:0" });
                if (request.Since == "1:1:0")
                {
                    throw FakeDaemon.Rejection(code, "Too slow.");
                }

                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["event", "watch", "--since", "1:1:0"], stop.Token);
        await run.Out.WaitForAsync("1:3:0");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
    }

    [Fact]
    public async Task A_watch_without_a_position_starts_after_the_newest_event()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<ListEventsRequest>(_ => new ListEventsReply { Events = { new Event { Position = "2:9:1" } } });
        daemon.OnStream<WatchEventsRequest>((_, _, _) => throw FakeDaemon.Rejection(StatusCode.OutOfRange, "Gone."));
        var run = await CliRun.RunAsync(daemon, "event", "watch");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Equal("2:9:1", Assert.Single(daemon.RequestsOf<WatchEventsRequest>()).Since);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_watch_fails_if_the_daemon_is_down_at_the_timeout()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchEventsRequest>(EventsAfter);
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["event", "watch", "--since", "1:1:0", "--timeout", "5s"]);
        await run.Out.WaitForAsync("1:2:0");
        await daemon.Crash();
        Assert.Equal(ExitCode.Failed, await running);
        Assert.Contains("No daemon runs here", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event watch --since 1:1:0 --timeout 3s")]
    [InlineData("logs core/0 -f --timeout 3s")]
    [Trait("Length", "Slow")]
    public async Task A_watch_exits_successfully_at_the_timeout(string line)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchEventsRequest>(EventsAfter);
        daemon.OnStream<ReadLogsRequest>(
            async (_, write, stop) =>
            {
                await write(new LogLines { Position = "x" });
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        var run = await CliRun.RunAsync(daemon, line.Split(' '));
        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error.ToString()));
    }

    [Fact]
    public async Task M7_a_watch_that_is_rejected_until_the_timeout_fails_and_reports_the_interruption_once()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStreamReject<WatchVarsRequest>(FakeDaemon.Rejection(StatusCode.Unavailable, "There is no leader."));
        var run = await CliRun.RunAsync(daemon, "var", "watch", "--timeout", "2s");
        Assert.Equal(ExitCode.NoLeader, run.ExitCode);
        Assert.Single(run.Error.ToString().Split('\n'), line =>
            line.Contains("the watch was interrupted", StringComparison.Ordinal)
        );
        Assert.DoesNotContain("is back", run.Error.ToString(), StringComparison.Ordinal);
        Assert.True(daemon.RequestsOf<WatchVarsRequest>().Count > 1);
    }

    [Fact]
    public async Task A_node_watch_restarts_if_interrupted_during_the_initial_list_and_resumes_afterwards()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchNodesRequest>(
            async (_, write, stop) =>
            {
                var opened = daemon.RequestsOf<WatchNodesRequest>().Count;
                await write(
                    new NodeChange
                    {
                        Node = new Node { Name = $"n{opened}", State = "ready" },
                        Position = opened == 1 ? "" : $"1:{opened}:0",
                    }
                );
                await Task.Delay(opened < 3 ? 0 : Timeout.Infinite, stop);
            }
        );
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["node", "watch"], stop.Token);
        await run.Out.WaitForAsync("n3");
        await stop.CancelAsync();
        Assert.Equal(ExitCode.Interrupted, await running);
        Assert.Equal(["", "", "1:2:0"], daemon.RequestsOf<WatchNodesRequest>().Select(request => request.Since));
    }

    [Fact]
    public async Task Variables_are_printed_as_json_lines_with_their_position()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.OnStream<WatchVarsRequest>(
            async (request, write, stop) =>
            {
                Assert.Equal(("group/eu", "p"), (request.Scope, request.Prefix));
                await write(
                    new VarChange
                    {
                        Var = new Var
                        {
                            Key = "p1",
                            Scope = "group/eu",
                            Json = "[1]",
                            Version = 2,
                        },
                        Position = "1:5:0",
                    }
                );
                await Task.Delay(Timeout.Infinite, stop);
            }
        );
        using var stop = new CancellationTokenSource();
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["var", "watch", "--scope", "group/eu", "--prefix", "p", "-o", "json"], stop.Token);
        await run.Out.WaitForAsync("\n");
        await stop.CancelAsync();
        await running;
        Assert.StartsWith(
            "{\"key\":\"p1\",\"value\":[1],\"scope\":\"group/eu\",\"version\":2,",
            run.Out.ToString(),
            StringComparison.Ordinal
        );
    }

    private static async Task EventsAfter(
        WatchEventsRequest request,
        Func<Google.Protobuf.IMessage, Task> write,
        CancellationToken stop
    )
    {
        var last = int.Parse(request.Since.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture);
        await write(
            new Event
            {
                Position = $"1:{last + 1}:0",
                Kind = "var.set",
                Subject = "var/cluster/a",
            }
        );
        await Task.Delay(Timeout.Infinite, stop);
    }
}
