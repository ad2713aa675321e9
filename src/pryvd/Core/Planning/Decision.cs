using Pryv.Consensus;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

public enum DecisionAction
{
    Place,
    Update,
    Stop,
    Start,
    Remove,

    /// <summary>Restarts the instance on its node.</summary>
    Restart,

    /// <summary>Runs the update's verification step on the instance, to test the new version.</summary>
    Verify,

    /// <summary>Makes the replica the primary, and the previous primary a follower.</summary>
    Promote,

    /// <summary>Marks the replica as having all of its primary's data, so that it can take over if the primary fails.</summary>
    InSync,

    /// <summary>
    /// Records that the primary continues without this replica. The replica may then lack data, so it must not be promoted.
    /// </summary>
    OutOfSync,

    /// <summary>
    /// Records that the primary has failed. Failover is delayed until the other replicas have reported their status.
    /// </summary>
    Await,

    /// <summary>Restarts the instance with different ports.</summary>
    Ports,

    /// <summary>Moves the instance's standby copy to another node, or removes the copy.</summary>
    Standby,

    /// <summary>Records that the instance's data has been snapshotted before an update, so the new version may start.</summary>
    CopyKept,

    /// <summary>
    /// Records that the standby copy on the new node is complete, so the copy on the old node is no longer needed.
    /// </summary>
    StandbyReady,

    /// <summary>Changes the <see cref="CommitQuorum"/> of a primary.</summary>
    Quorum,
}

/// <summary>
/// One planned change to one instance. It carries the versions of the records that it is based on, so that an outdated decision
/// can be rejected.
/// </summary>
public sealed record Decision
{
    public required InstanceId Instance { get; init; }

    public required DecisionAction Action { get; init; }

    public required Bucket Bucket { get; init; }

    /// <summary>
    /// When an instance or its standby copy is being placed: the chosen node. When a standby copy is being removed: empty.
    /// Otherwise: the instance's current node.
    /// </summary>
    public required NodeId Node { get; init; }

    /// <summary>The instance's port numbers by name. Set for the actions Place, Update and Ports.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = NoPorts;

    public required string Reason { get; init; }

    /// <summary>For the action Place, whether the node was chosen because it already has the instance's data.</summary>
    public bool IsDataOnNode { get; init; }

    /// <summary>For the action Place, the version that the instance gets, or 0 for the component's current version.</summary>
    internal long Version { get; init; }

    public required long ComponentVersion { get; init; }

    /// <summary>The log index at which the instance's assignment last changed, or zero if it had no assignment.</summary>
    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>The Raft log index at which the node's record last changed. Used by the actions Place and Standby.</summary>
    public LogIndex NodeChanged { get; init; } = LogIndex.Zero;

    /// <summary>When the data snapshot before the update was taken. Used only by the CopyKept action.</summary>
    public long CopySnapshotTimeMs { get; init; }

    public CommitQuorum Quorum { get; init; }

    /// <summary>
    /// The assignment of the primary replica, if the decision promotes a replica or concerns a follower. Otherwise null.
    /// </summary>
    public Assignment? Primary { get; init; }

    private static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
