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

    /// <summary>It is started again where it is.</summary>
    Restart,

    /// <summary>Its version is verified there.</summary>
    Verify,

    /// <summary>It becomes the primary, and who was follows it.</summary>
    Promote,

    /// <summary>It has all that its primary has, so it may take over.</summary>
    InSync,

    /// <summary>Its primary goes on without it, so it may not.</summary>
    OutOfSync,

    /// <summary>It is over, and nobody takes over before other copies were heard.</summary>
    Await,

    /// <summary>It starts with other ports.</summary>
    Ports,

    /// <summary>Another node keeps its standby, or none does any more.</summary>
    Standby,

    /// <summary>Its pre-update copy exists, so the new version may start.</summary>
    CopyKept,

    /// <summary>The new node of its standby has a complete copy, so the previous one is not needed any more.</summary>
    StandbyReady,
}

/// <summary>One change of one instance, specific enough to be carried out without another decision. It names the versions of the records from which it was made (O4, O5).</summary>
public sealed record Decision
{
    public required InstanceId Instance { get; init; }

    public required DecisionAction Action { get; init; }

    public required Bucket Bucket { get; init; }

    /// <summary>The node that gets the instance, or its standby (empty for none); for other actions the node that has it.</summary>
    public required NodeId Node { get; init; }

    /// <summary>For place, update and ports: the numbers of its ports by name.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = NoPorts;

    public required string Reason { get; init; }

    public required long ComponentVersion { get; init; }

    /// <summary>Zero when there was no assignment.</summary>
    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>For place and standby.</summary>
    public LogIndex NodeChanged { get; init; } = LogIndex.Zero;

    /// <summary>For copy kept: the time of the copy.</summary>
    public long CopyMomentMs { get; init; }

    /// <summary>For promote and what is said of followers: the primary; null for none.</summary>
    public Assignment? Primary { get; init; }

    private static readonly IReadOnlyDictionary<string, int> NoPorts = new SortedDictionary<string, int>(StringComparer.Ordinal);
}
