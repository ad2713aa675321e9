namespace Pryvd.Model;

/// <summary>A disk problem that a node reports about itself.</summary>
/// <param name="Kind">The code on which the leader and alerts act.</param>
/// <param name="Text">One or more complete sentences for operators.</param>
public sealed record NodeCondition(NodeConditionKind Kind, string Text)
{
    /// <summary>Maximum length of the description. Longer text is truncated.</summary>
    public const int MaxText = 1_000;

    /// <summary>True if the node should avoid being the leader, unless no other node can lead.</summary>
    public bool PreventsLeading => Kind is NodeConditionKind.DiskFull or NodeConditionKind.DiskSlow;
}

/// <summary>The kinds of node impairment. Records store the names in snake case.</summary>
public enum NodeConditionKind
{
    None,

    /// <summary>The disk will be full soon.</summary>
    DiskFilling,

    /// <summary>The disk is full. The daemon keeps running by using disk space that it had reserved.</summary>
    DiskFull,

    /// <summary>Disk flushes are so slow that they delay every write.</summary>
    DiskSlow,
}
