using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryvd.Identity;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;

namespace Pryvd.Membership;

/// <summary>
/// Creates the initial files of a node that the cluster has admitted. A Raft member gets an empty log. An observer (a node
/// outside the Raft group) gets a file that records this role. Everything else is replicated from other nodes.
/// </summary>
internal static class InitialNodeData
{
    /// <summary>Creates an empty Raft log. For a node outside the Raft group, creates a marker file instead.</summary>
    /// <param name="folder">The node's data folder.</param>
    /// <param name="clusterId">Id of the cluster.</param>
    /// <param name="member">The node's new member id, or empty for an observer.</param>
    /// <param name="epoch">The cluster's epoch, a counter that increases with each recovery.</param>
    public static void Create(DataFolder folder, string clusterId, string member, Epoch epoch)
    {
        if (member.Length == 0)
        {
            ObserverMarker.Write(folder, epoch);
            return;
        }

        var id = MemberId.TryParse(member, out var parsed)
            ? parsed
            : throw new IdentityException($"The cluster assigned the invalid member id '{member}'.");
        DurableLog
            .Create(new LibcDisk(folder.LogPath), IdentityOf(clusterId, id, epoch), LogBase.Empty, default, LogOptions.Default)
            .Dispose();
    }

    public static LogIdentity IdentityOf(string clusterId, MemberId member, Epoch epoch) =>
        new(Guid.ParseExact(clusterId, "N"), member, epoch);
}
