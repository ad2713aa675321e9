using Google.Protobuf;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Store;

namespace Pryvd.Membership;

/// <summary>
/// Delays the reply to a forwarded write until this node has applied the write, so that every later read on this node sees it.
/// A read barrier needs no log index in the reply, and makes the leader send its commit index at once.
/// </summary>
internal sealed class WriteCatchUp(NodeHost host)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>A node that has removed itself may receive no further entries.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromSeconds(2);

    /// <exception cref="RpcException">The write is committed, but has not reached this node in time.</exception>
    public async Task WaitAsync(IMessage request, Deadline deadline, CancellationToken cancel)
    {
        if (request is LeaveRequest)
        {
            return;
        }

        if (request is DecommissionNodeRequest or RemoveMemberRequest)
        {
            await TryWaitAsync(deadline.Remaining < RemovalTimeout ? deadline : Deadline.In(RemovalTimeout), cancel);
            return;
        }

        if (!await TryWaitAsync(deadline, cancel))
        {
            throw new RpcException(
                new Status(
                    StatusCode.Unavailable,
                    "The cluster has made the change, but this node has not received it yet and still answers with older data. "
                        + "Use another node, or run 'pryvd status' to see why this one is behind."
                )
            );
        }
    }

    private async Task<bool> TryWaitAsync(Deadline deadline, CancellationToken cancel)
    {
        while (!await IsCurrentAsync(deadline, cancel))
        {
            if (deadline.Remaining <= RetryDelay)
            {
                return false;
            }

            await Task.Delay(RetryDelay, host.Clock, cancel);
        }

        return true;
    }

    private async Task<bool> IsCurrentAsync(Deadline deadline, CancellationToken cancel)
    {
        try
        {
            return host.Session is { } session
                && await session.ReadIndexAsync().WaitAsync(deadline.Remaining, cancel) is not null;
        }
        catch (Exception failure)
            when (failure is TimeoutException or OperationCanceledException or StoreException && !cancel.IsCancellationRequested)
        {
            // A session also ends when an observer becomes a member. The next session is asked again.
            return false;
        }
    }
}
