namespace Pryvd.Model.Copies;

/// <summary>The copies of instance data on all nodes, newest first, and the nodes that could not be listed.</summary>
public sealed record CopyList(IReadOnlyList<DataCopy> Copies, IReadOnlyList<UnlistedNode> Unlisted)
{
    /// <summary>Until when each idle database has committed nothing, in Unix milliseconds, by the end of its archive.</summary>
    public IReadOnlyList<KeyValuePair<string, long>> IdleLogs { get; init; } = [];
}

public sealed record UnlistedNode(NodeId Node, string Name, UnlistedReason Reason);

public enum UnlistedReason
{
    NoAnswer,

    /// <summary>The node was removed from the cluster. The machine may still store instance data.</summary>
    Removed,
}
