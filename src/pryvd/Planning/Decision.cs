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

    /// <summary>
    /// Records that the replica has all of its primary's data, so the replica may be promoted if the primary fails.
    /// </summary>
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

    /// <summary>Assigns the instance's standby to another node, or removes it.</summary>
    Standby,

    /// <summary>Records that the instance's pre-update snapshot exists, so the new version may start.</summary>
    CopyKept,

    /// <summary>
    /// Records that an instance's standby copy on a new node is complete, so the copy on the previous node is no longer needed.
    /// </summary>
    StandbyReady,
}

/// <summary>
/// One planned change to one instance, ready to be applied. The decision includes the versions of the cluster records that the
/// planner read when making it.
/// </summary>
public sealed record Decision
{
    public required InstanceId Instance { get; init; }

    public required DecisionAction Action { get; init; }

    public required Bucket Bucket { get; init; }

    /// <summary>
    /// The node that the decision is about. For an action that places an instance or its standby copy, this is the chosen node,
    /// or empty if the standby is removed. For other actions, this is the instance's current node.
    /// </summary>
    public required NodeId Node { get; init; }

    /// <summary>The port numbers by name, for the actions Place, Update and Ports.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = NoPorts;

    public required string Reason { get; init; }

    /// <summary>For the action Place, whether the node was chosen because it already has the instance's data.</summary>
    public bool IsDataOnNode { get; init; }

    public required long ComponentVersion { get; init; }

    /// <summary>The log index of the assignment's last change, or zero if the instance had no assignment.</summary>
    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>The version of the node's record, for the actions Place and Standby.</summary>
    public LogIndex NodeChanged { get; init; } = LogIndex.Zero;

    /// <summary>The time of the pre-update snapshot, for the CopyKept action.</summary>
    public long CopySnapshotTimeMs { get; init; }

    /// <summary>
    /// The assignment of the primary replica, if the decision promotes a replica or concerns a follower. Otherwise null.
    /// </summary>
    public Assignment? Primary { get; init; }

    private static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
