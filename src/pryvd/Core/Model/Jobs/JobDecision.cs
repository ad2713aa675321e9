using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>
/// An action that a job requests for an instance, such as a stop or a move. It carries the versions of the records that it is
/// based on, so that an outdated request can be rejected.
/// </summary>
/// <param name="Instance">The instance to act on. It must be assigned to a node.</param>
/// <param name="Action">The action, such as "stop". One of this type's constants.</param>
/// <param name="Reason">An explanation for operators.</param>
public sealed record JobDecision(InstanceId Instance, string Action, string Reason)
{
    /// <summary>Stops the instance and retains its data folder.</summary>
    public const string Stop = "stop";

    /// <summary>Restarts the instance on its node.</summary>
    public const string Restart = "restart";

    /// <summary>Promotes the replica to primary. The previous primary becomes a follower.</summary>
    public const string MakePrimary = "promote";

    /// <summary>
    /// Reassigns the instance to another node that already stores all of its data. Only a job can request this action.
    /// </summary>
    public const string Move = "move";

    /// <summary>
    /// Records that an instance's data has been rolled back, either from the snapshot taken before the update or from a backup.
    /// </summary>
    public const string DataReturned = "data_returned";

    /// <summary>
    /// Records that the instance's data was replaced. The instance will not fail over automatically to copies of the previous
    /// data.
    /// </summary>
    public const string Replace = "replace";

    /// <summary>For a move, the target node.</summary>
    public NodeId Node { get; init; }

    /// <summary>For a move, the port numbers on the target node.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = new SortedDictionary<string, int>(StringComparer.Ordinal);

    /// <summary>For a failover: when the standby copy of the data was taken.</summary>
    public long CopySnapshotTimeMs { get; init; }

    /// <summary>For a move or a promotion: whether an operator has asked for it.</summary>
    public bool IsChosen { get; init; }

    /// <summary>For a move or a promotion: whether it overrides what an operator has asked for.</summary>
    public bool EndsChoice { get; init; }

    public required long ComponentVersion { get; init; }

    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>For a promotion to primary: the log index at which the old primary's record last changed.</summary>
    public LogIndex PrimaryChanged { get; init; }

    /// <summary>For a move, the index of the last change to the target node's record.</summary>
    public LogIndex NodeChanged { get; init; }
}
