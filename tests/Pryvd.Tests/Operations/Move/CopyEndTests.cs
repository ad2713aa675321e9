using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

/// <summary>S1: how the outcome of a copy is classified and described.</summary>
public sealed class CopyEndTests
{
    private const int Killed = 137;
    private const int CutOff = 12;

    [Fact]
    public void A_killed_rsync_is_named_with_its_node_and_started_again()
    {
        var here = End(Killed, "");
        Assert.StartsWith("rsync on this node was killed by signal 9", here.Reason, StringComparison.Ordinal);
        var there = End(CutOff, "connection unexpectedly closed", program: Killed);
        Assert.StartsWith("rsync on n1 was killed by signal 9", there.Reason, StringComparison.Ordinal);
        Assert.All([here, there], end => Assert.True(end.MayGoOn(isLive: false) && !end.IsLost));
    }

    [Fact]
    public void A_lost_connection_is_waited_for_and_a_refusal_is_not()
    {
        var lost = End(CutOff, "connection unexpectedly closed", refusal: StatusCode.Unavailable);
        Assert.True(lost.IsLost && lost.MayGoOn(isLive: false));
        var refused = End(CutOff, "connection unexpectedly closed", refusal: StatusCode.FailedPrecondition);
        Assert.False(refused.IsLost || refused.MayGoOn(isLive: true));
        Assert.All([lost, refused], end => Assert.Equal("why", end.Reason));
    }

    [Fact]
    public void What_changes_while_it_is_copied_is_left_to_the_next_copy()
    {
        var (vanished, partial, full) = (End(24, ""), End(23, "some files were not transferred"), End(11, "No space left on device"));
        Assert.True(vanished.IsComplete(isLive: true) && !vanished.IsComplete(isLive: false));
        Assert.True(partial.MayGoOn(isLive: true) && !partial.MayGoOn(isLive: false));
        Assert.False(full.MayGoOn(isLive: true));
        Assert.Equal("No space left on device", full.Reason);
    }

    private static CopyEnd End(int code, string words, int? program = null, StatusCode? refusal = null) => new(
        new JoinedEnd(code, words),
        new SourceEnd(refusal is { } status ? new RpcException(new Status(status, "why")) : null, program is { } there ? new StreamEnd { ExitCode = there } : null),
        "n1");
}
