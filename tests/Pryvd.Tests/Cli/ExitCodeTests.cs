using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>Tests the exit codes that scripts rely on for errors from the daemon and errors in reaching it.</summary>
public sealed class ExitCodeTests
{
    [Theory]
    [InlineData(StatusCode.NotFound, 4)]
    [InlineData(StatusCode.Aborted, 5)]
    [InlineData(StatusCode.AlreadyExists, 5)]
    [InlineData(StatusCode.FailedPrecondition, 5)]
    [InlineData(StatusCode.InvalidArgument, 1)]
    [InlineData(StatusCode.PermissionDenied, 1)]
    [InlineData(StatusCode.Unimplemented, 1)]
    [InlineData(StatusCode.Internal, 1)]
    [InlineData(StatusCode.Unavailable, 3)]
    public async Task A_rejection_has_its_exit_code_and_prints_nothing_on_stdout(StatusCode code, int exit)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetVarRequest>(_ => throw FakeDaemon.Rejection(code, "Because of this."));

        // Only transient errors are retried until the timeout. The others get a long timeout in case the machine is busy.
        var run = await CliRun.RunAsync(daemon, "var", "get", "a", "--timeout", code == StatusCode.Unavailable ? "2s" : "30s");
        Assert.Equal((exit, ""), (run.ExitCode, run.Out.ToString()));
        Assert.StartsWith("error: ", run.Error.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "", 3)]
    [InlineData(true, "", 3)]
    [InlineData(true, "n1", 1)]
    [Trait("Length", "Slow")]
    public async Task A_timeout_is_blamed_on_a_missing_leader_only_if_the_status_confirms_it(bool quorum, string leader, int exit)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon
            .Hang<GetVarRequest>()
            .On<StatusRequest>(_ => new StatusReply
            {
                State = "running",
                Quorum = quorum,
                Leader = leader,
            });
        var run = await CliRun.RunAsync(daemon, "var", "get", "a", "--timeout", "100ms");
        Assert.Equal(exit, run.ExitCode);
        Assert.Contains("The request timed out", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Where_no_daemon_runs_it_says_how_to_start_it()
    {
        using var folder = new TemporaryFolder();
        var run = await CliRun.RunAsync(null, "status", "--socket", folder.In("none.sock"));
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("No daemon runs here", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Contains("'pryvd run'", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_socket_of_a_dead_daemon_is_distinguished_from_a_missing_socket()
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.In("dead.sock"), "");
        var run = await CliRun.RunAsync(null, "var", "list", "--socket", folder.In("dead.sock"));
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("nothing is listening", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_socket_path_that_is_too_long_is_a_usage_error()
    {
        var run = await CliRun.RunAsync(null, "status", "--socket", "/tmp/" + new string('x', 200));
        Assert.Equal(ExitCode.WrongUsage, run.ExitCode);
    }

    [Fact]
    public async Task An_internal_error_is_reported_without_a_stack_trace()
    {
        await using var daemon = await FakeDaemon.Started();
        var run = await CliRun.RunAsync(daemon, "node", "show", "n1");
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Single(run.Error.ToString().TrimEnd().Split('\n'));
    }

    [Fact]
    public async Task Control_characters_in_a_message_are_escaped()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetVarRequest>(_ => throw FakeDaemon.Rejection(StatusCode.NotFound, "no '\u001b[2Jx'"));
        var run = await CliRun.RunAsync(daemon, "var", "get", "a");
        Assert.Contains("\\u001b[2J", run.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ctrl_C_ends_a_waiting_command_with_130_and_no_complaint()
    {
        await using var daemon = await FakeDaemon.Started();
        using var stop = new CancellationTokenSource();
        daemon.OnStream<WatchEventsRequest>(
            async (_, write, cancelled) =>
            {
                await write(new Event { Position = "1:1:0", Kind = "k" });
                await Task.Delay(Timeout.Infinite, cancelled);
            }
        );
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["event", "watch"], stop.Token);
        await run.Out.WaitForAsync("1:1:0");
        await stop.CancelAsync();
        Assert.Equal((ExitCode.Interrupted, ""), (await running, run.Error.ToString()));
    }
}
