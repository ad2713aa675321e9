using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A job's decision about an instance. It names the versions of the records on which it is based (O4).</summary>
/// <param name="Instance">An instance that has an assignment.</param>
/// <param name="Action">One of the action constants of this type.</param>
/// <param name="Reason">An explanation for operators.</param>
public sealed record JobDecision(InstanceId Instance, string Action, string Reason)
{
    /// <summary>Stops the instance on its node and keeps its home.</summary>
    public const string Stop = "stop";

    /// <summary>Restarts the instance on its node.</summary>
    public const string Restart = "restart";

    /// <summary>Makes the copy the primary. The previous primary becomes a follower.</summary>
    public const string MakePrimary = "promote";

    /// <summary>Makes another node, which has all the data, the instance's home. Only a job can decide this.</summary>
    public const string Move = "move";

    /// <summary>The data from before an update, or a backup, has replaced the data that a rollback was waiting to replace.</summary>
    public const string DataReturned = "data_returned";

    /// <summary>Its data was replaced. Copies of the previous data do not take over by themselves.</summary>
    public const string Replace = "replace";

    /// <summary>For a move, the target node.</summary>
    public NodeId Node { get; init; }

    /// <summary>For a move, the port numbers on the target node.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = new SortedDictionary<string, int>(StringComparer.Ordinal);

    /// <summary>For the move of a failover, from command set 5 on: the time of the standby.</summary>
    public long CopyMomentMs { get; init; }

    public required long ComponentVersion { get; init; }

    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>For a promotion, the index of the last change to the current primary's assignment.</summary>
    public LogIndex PrimaryChanged { get; init; }

    /// <summary>For a move, the index of the last change to the target node's record.</summary>
    public LogIndex NodeChanged { get; init; }
}
