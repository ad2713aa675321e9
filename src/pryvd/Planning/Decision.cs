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

    /// <summary>Verifies the instance's version on its node.</summary>
    Verify,

    /// <summary>Makes the replica the primary, and the previous primary a follower.</summary>
    Promote,

    /// <summary>Records that the replica has all of its primary's data, so it may take over.</summary>
    InSync,

    /// <summary>Records that the primary continues without the replica, so the replica may not take over.</summary>
    OutOfSync,

    /// <summary>
    /// Records that the primary has failed, and that no replica takes over until the other replicas have reported.
    /// </summary>
    Await,

    /// <summary>Restarts the instance with different ports.</summary>
    Ports,

    /// <summary>Assigns the instance's standby to another node, or removes it.</summary>
    Standby,

    /// <summary>Its pre-update copy exists, so the new version may start.</summary>
    CopyKept,

    /// <summary>The new node of its standby has a complete copy, so the previous one is not needed any more.</summary>
    StandbyReady,
}

/// <summary>
/// One change to one instance, specific enough to be carried out without a further decision. It carries the versions of the
/// records that it was based on (O4, O5).
/// </summary>
public sealed record Decision
{
    public required InstanceId Instance { get; init; }

    public required DecisionAction Action { get; init; }

    public required Bucket Bucket { get; init; }

    /// <summary>
    /// The node that gets the instance or its standby (empty for no standby). For other actions, the instance's current node.
    /// </summary>
    public required NodeId Node { get; init; }

    /// <summary>The port numbers by name, for the actions Place, Update and Ports.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = NoPorts;

    public required string Reason { get; init; }

    public required long ComponentVersion { get; init; }

    /// <summary>Zero when there was no assignment.</summary>
    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>The version of the node's record, for the actions Place and Standby.</summary>
    public LogIndex NodeChanged { get; init; } = LogIndex.Zero;

    /// <summary>For copy kept: the time of the copy.</summary>
    public long CopyMomentMs { get; init; }

    /// <summary>The primary, for Promote and for decisions about followers. Otherwise null.</summary>
    public Assignment? Primary { get; init; }

    private static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
