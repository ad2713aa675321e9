using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A job's decision about an instance, with the versions of the records that the decision is based on.</summary>
/// <param name="Instance">An instance that has an assignment.</param>
/// <param name="Action">One of the action constants of this type.</param>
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

    /// <summary>Records that a pending data rollback is complete: the pre-update data or a backup has been restored.</summary>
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

    /// <summary>For a failover, the snapshot time of the standby. Set since command set version 5.</summary>
    public long CopySnapshotTimeMs { get; init; }

    public required long ComponentVersion { get; init; }

    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>For a promotion, the index of the last change to the current primary's assignment.</summary>
    public LogIndex PrimaryChanged { get; init; }

    /// <summary>For a move, the index of the last change to the target node's record.</summary>
    public LogIndex NodeChanged { get; init; }
}
