namespace Pryvd.Model.Copies;

/// <summary>The copies on all nodes, newest first, and the nodes whose copies are unknown.</summary>
public sealed record CopyList(IReadOnlyList<DataCopy> Copies, IReadOnlyList<UnlistedNode> Unlisted);

public sealed record UnlistedNode(NodeId Node, string Name, UnlistedReason Reason);

public enum UnlistedReason
{
    NoAnswer,

    /// <summary>The node runs a version before 0.5, which has no catalogue.</summary>
    OldVersion,

    /// <summary>The node was removed from the cluster. Its machine may still have data.</summary>
    Removed,
}
