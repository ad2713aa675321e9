using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>What a job decides on an instance. It names the versions of the records from which it was decided (O4).</summary>
/// <param name="Instance">It has an assignment.</param>
/// <param name="Action">One of the words below.</param>
/// <param name="Reason">For people.</param>
public sealed record JobDecision(InstanceId Instance, string Action, string Reason)
{
    /// <summary>It stops where it is, and keeps its home.</summary>
    public const string Stop = "stop";

    /// <summary>It starts anew where it is.</summary>
    public const string Restart = "restart";

    /// <summary>It becomes the primary of its copies, and who was follows it.</summary>
    public const string MakePrimary = "promote";

    /// <summary>Another node has its home from now on, with all its data. Only a job can say so.</summary>
    public const string Move = "move";

    /// <summary>The data from before an update, or a backup, has replaced the data that a rollback was waiting to replace.</summary>
    public const string DataReturned = "data_returned";

    /// <summary>Its data was replaced. Copies of the previous data do not take over by themselves.</summary>
    public const string Replace = "replace";

    /// <summary>For a move: who gets it.</summary>
    public NodeId Node { get; init; }

    /// <summary>For a move: the numbers of its ports there.</summary>
    public IReadOnlyDictionary<string, int> Ports { get; init; } = new SortedDictionary<string, int>(StringComparer.Ordinal);

    /// <summary>For the move of a failover, from command set 5 on: the time of the standby.</summary>
    public long CopyMomentMs { get; init; }

    public required long ComponentVersion { get; init; }

    public required LogIndex AssignmentChanged { get; init; }

    /// <summary>For a promotion: of the primary so far.</summary>
    public LogIndex PrimaryChanged { get; init; }

    /// <summary>For a move.</summary>
    public LogIndex NodeChanged { get; init; }
}
