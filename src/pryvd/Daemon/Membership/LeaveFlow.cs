using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryvd.Hosting;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// The steps of leaving a cluster. The node first transfers leadership. Once the cluster has removed the node, the node wipes its
/// keys, certificates and cluster state.
/// </summary>
internal static class LeaveFlow
{
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Transfers leadership to another voter. Returns true if this node is no longer the leader.</summary>
    public static async Task<bool> HandOverAsync(MemberSession session, CancellationToken cancel)
    {
        var deadline = Deadline.In(TransferTimeout);
        await session.Runner.TransferAsync(MemberId.None);
        while (session.Runner.Status is { Role: RaftRole.Leader, IsTransferring: true } && !deadline.IsExpired)
        {
            await Task.Delay(PollInterval, session.Clock, cancel);
        }

        return session.Runner.Status.Role != RaftRole.Leader;
    }

    /// <summary>
    /// Stops all instances and removes the node's keys, log and state. Returns the folder to which the log and state were moved,
    /// or null if they were not retained.
    /// </summary>
    public static async Task<string?> WipeAsync(NodeHost host, bool purge)
    {
        await host.StopSessionAsync();
        await host.Workloads.StopAllRunsAsync();
        await host.WaitForSessionTasksAsync();
        host.IdentityFolder.KeyStore.Drop();
        var archive = PreviousMembershipData.MoveAside(host.Folder, "left", host.Clock.GetUtcNow());
        var identityArchive = archive is null || purge ? null : Path.Combine(archive, "identity");
        host.IdentityFolder.Wipe(identityArchive);
        if (purge && archive is not null)
        {
            DirectoryTree.Delete(archive);
            archive = null;
        }

        host.ResetToNew();
        return archive;
    }
}
