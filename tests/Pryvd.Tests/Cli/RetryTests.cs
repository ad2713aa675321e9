using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli;
using Pryvd.Cli.Client;

namespace Pryvd.Tests.Cli;

/// <summary>Invariant 5: a retry carries the same request id, so the write is applied only once.</summary>
public sealed class RetryTests
{
    [Theory]
    [InlineData(StatusCode.Unavailable, null)]
    [InlineData(StatusCode.Aborted, 1)]
    public async Task A_write_is_retried_with_the_same_id(StatusCode code, int? pushback)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<SetVarsRequest>(_ =>
            daemon.RequestsOf<SetVarsRequest>().Count < 3
                ? throw FakeDaemon.Rejection(code, "No leader just now.", pushback)
                : new WriteReply { Index = 7, Versions = { 1 } }
        );
        var run = await CliRun.RunAsync(daemon, "var", "set", "a=1");
        Assert.Equal(ExitCode.Done, run.ExitCode);
        Assert.Equal(["id-1", "id-1", "id-1"], daemon.RequestsOf<SetVarsRequest>().Select(request => request.RequestId));
        Assert.Single(daemon.RequestsOf<NewRequestIdRequest>());
    }

    [Theory]
    [InlineData(StatusCode.Aborted, null, 5)]
    [InlineData(StatusCode.FailedPrecondition, null, 5)]
    [InlineData(StatusCode.Unavailable, -1, 3)]
    public async Task A_permanent_error_is_not_retried(StatusCode code, int? pushback, int exit)
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<SetVarsRequest>(_ => throw FakeDaemon.Rejection(code, "Final.", pushback));
        var run = await CliRun.RunAsync(daemon, "var", "set", "a=1");
        Assert.Equal(exit, run.ExitCode);
        Assert.Single(daemon.RequestsOf<SetVarsRequest>());
    }

    [Theory]
    [InlineData(StatusCode.Cancelled)]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.Internal)]
    public void A_call_that_Ctrl_C_aborts_counts_as_interrupted_with_any_status(StatusCode code) =>
        Assert.Equal(
            ExitCode.Interrupted,
            Failure.FromException(FakeDaemon.Rejection(code, "Aborted."), wasStopped: true).ExitCode
        );

    [Fact]
    public async Task Without_a_leader_a_write_is_retried_until_the_timeout_and_reports_the_last_error()
    {
        await using var daemon = await FakeDaemon.Started();
        daemon.On<SetVarsRequest>(_ => throw FakeDaemon.Rejection(StatusCode.Unavailable, "There is no quorum."));
        var run = await CliRun.RunAsync(daemon, "var", "set", "a=1", "--timeout", "2s");
        Assert.Equal(ExitCode.NoLeader, run.ExitCode);
        Assert.Contains("There is no quorum.", run.Error.ToString(), StringComparison.Ordinal);
        Assert.InRange(daemon.RequestsOf<SetVarsRequest>().Count, 2, 10);
    }

    [Fact]
    public async Task A_write_survives_a_restart_of_the_daemon()
    {
        await using var daemon = await FakeDaemon.Started();
        var arrived = new TaskCompletionSource();
        daemon.On<SetVarsRequest>(_ =>
        {
            arrived.TrySetResult();
            return daemon.RequestsOf<SetVarsRequest>().Count == 1
                ? throw FakeDaemon.Rejection(StatusCode.Unavailable, "Stopping.", 200)
                : new WriteReply { Index = 1 };
        });
        var run = new CliRun(daemon);
        var running = run.ExecuteAsync(["var", "set", "a=1", "--timeout", "20s"]);
        await arrived.Task.WaitAsync(TimeSpan.FromSeconds(20));
        await daemon.Crash();
        await daemon.Start();
        Assert.Equal(ExitCode.Done, await running);
        Assert.Equal(["id-1"], daemon.RequestsOf<SetVarsRequest>().Select(request => request.RequestId).Distinct());
    }

    [Fact]
    public void The_backoff_doubles_up_to_a_second_and_has_jitter()
    {
        Assert.Equal(TimeSpan.FromMilliseconds(25), RetryBackoff.Delay(0, 0));
        Assert.Equal(TimeSpan.FromMilliseconds(50), RetryBackoff.Delay(0, 1));
        Assert.Equal(TimeSpan.FromMilliseconds(400), RetryBackoff.Delay(3, 1));
        Assert.Equal(TimeSpan.FromSeconds(1), RetryBackoff.Delay(int.MaxValue, 1));
    }
}
