using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>
/// Serves reads from this node's local copy of the cluster state. A linearizable read first waits for the leader to confirm the
/// read index. A stale read is answered immediately and reports how old the state is.
/// </summary>
public sealed class Reads(NodeHost host)
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns the cluster state for answering a read, with its log index and age.</summary>
    public async Task<(ReadView View, ReadInfo Info)> GetViewAsync(ReadMode? mode, ServerCallContext context)
    {
        if (mode?.Stale == true)
        {
            var stale = host.RequireStore().Read();
            return (stale, InfoOf(stale, true));
        }

        var session = host.RequireSession();
        await ConfirmAsync(session, context);
        if (host.Session != session)
        {
            // This node reloaded its cluster state during the read. The new state may be older than what the leader confirmed, so
            // fail the read.
            throw Errors.NoLeader("This node reconnected to the cluster during the read");
        }

        var view = session.Store.Read();
        return (view, InfoOf(view, false));
    }

    /// <summary>Waits until this node has applied every write that was acknowledged before the call.</summary>
    public static Task ConfirmAsync(ClusterSession session, ServerCallContext context) =>
        ConfirmAsync(session, context, context.Deadline);

    /// <summary>Confirms a read for a slow call, whose long deadline is not meant for waiting for a leader.</summary>
    public static Task ConfirmPromptlyAsync(ClusterSession session, ServerCallContext context) =>
        ConfirmAsync(session, context, new[] { context.Deadline, DateTime.UtcNow + DefaultTimeout }.Min());

    private static async Task ConfirmAsync(ClusterSession session, ServerCallContext context, DateTime until)
    {
        var deadline = Deadline.FromCall(until, 2 * RetryDelay, DefaultTimeout);
        while (true)
        {
            try
            {
                if (await session.ReadIndexAsync().WaitAsync(deadline.Remaining, context.CancellationToken) is not null)
                {
                    return;
                }
            }
            catch (TimeoutException)
            {
                throw Unconfirmed(session);
            }

            if (RetryDelay >= deadline.Remaining)
            {
                throw Unconfirmed(session);
            }

            await Task.Delay(RetryDelay, session.Clock, context.CancellationToken);
        }
    }

    private static RpcException Unconfirmed(ClusterSession session) =>
        Errors.NoLeader("The read could not be confirmed", session.Notices.Denial);

    private ReadInfo InfoOf(ReadView view, bool stale) =>
        new()
        {
            AppliedIndex = view.Position.Index.Value,
            Stale = stale,
            AgeMs = stale ? (long?)host.Session?.Age?.TotalMilliseconds ?? -1 : 0,
        };
}
