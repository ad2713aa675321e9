using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

/// <summary>S1: how the outcome of a copy is classified and described.</summary>
public sealed class RsyncResultTests
{
    private const int Killed = 137;
    private const int CutOff = 12;

    [Fact]
    public void A_killed_rsync_is_named_with_its_node_and_started_again()
    {
        var here = End(Killed, "");
        Assert.StartsWith("rsync on this node was killed by signal 9", here.Reason, StringComparison.Ordinal);
        var there = End(CutOff, "connection unexpectedly closed", remoteCode: Killed);
        Assert.StartsWith("rsync on n1 was killed by signal 9", there.Reason, StringComparison.Ordinal);
        Assert.All([here, there], end => Assert.True(end.IsRetryable(isLive: false) && !end.IsLost));
    }

    [Fact]
    public void A_lost_connection_is_retried_and_a_rejection_is_not()
    {
        var lost = End(CutOff, "connection unexpectedly closed", rejection: StatusCode.Unavailable);
        Assert.True(lost.IsLost && lost.IsRetryable(isLive: false));
        var refused = End(CutOff, "connection unexpectedly closed", rejection: StatusCode.FailedPrecondition);
        Assert.False(refused.IsLost || refused.IsRetryable(isLive: true));
        Assert.All([lost, refused], end => Assert.Equal("why", end.Reason));
    }

    [Fact]
    public void Files_that_change_during_a_live_copy_are_left_to_the_next_pass()
    {
        var (vanished, partial, full) = (
            End(24, ""),
            End(23, "some files were not transferred"),
            End(11, "No space left on device")
        );
        Assert.True(vanished.IsComplete(isLive: true) && !vanished.IsComplete(isLive: false));
        Assert.True(partial.IsRetryable(isLive: true) && !partial.IsComplete(isLive: false));
        Assert.False(full.IsRetryable(isLive: true));
        Assert.Equal("No space left on device", full.Reason);
    }

    private static RsyncResult End(int code, string stderr, int? remoteCode = null, StatusCode? rejection = null) =>
        new(
            new PipedProcessExit(code, stderr),
            new SourceResult(
                rejection is { } status ? new RpcException(new Status(status, "why")) : null,
                remoteCode is { } there ? new StreamEnd { ExitCode = there } : null
            ),
            "n1"
        );
}
