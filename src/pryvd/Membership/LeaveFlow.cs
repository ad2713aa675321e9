using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryvd.Hosting;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// The steps of leaving a cluster: first transfer leadership, then, once the cluster has removed the node, wipe its identity and
/// data.
/// </summary>
internal static class LeaveFlow
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Transfers leadership to another voter. Returns true if this node is no longer the leader.</summary>
    public static async Task<bool> HandOverAsync(MemberSession session, CancellationToken cancel)
    {
        var giveUp = Deadline.In(Patience);
        await session.Runner.TransferAsync(MemberId.None);
        while (session.Runner.Status is { Role: RaftRole.Leader, IsTransferring: true } && !giveUp.IsOver)
        {
            await Task.Delay(Pause, cancel);
        }

        return session.Runner.Status.Role != RaftRole.Leader;
    }

    /// <summary>
    /// Wipes the node's membership. Returns the folder to which the log and state were moved, or null if none was kept.
    /// </summary>
    public static async Task<string?> WipeAsync(NodeHost host, bool purge)
    {
        await host.StopSessionAsync();
        await host.Workloads.EndRunsAsync();
        host.IdentityFolder.Custody.Drop();
        var kept = Leftovers.MoveAside(host.Folder, "left", host.Clock.GetUtcNow());
        var keptIdentity = kept is null || purge ? null : Path.Combine(kept, "identity");
        host.IdentityFolder.Wipe(keptIdentity);
        if (purge && kept is not null)
        {
            WholeFolder.Delete(kept);
            kept = null;
        }

        host.BecomeNew();
        return kept;
    }
}
