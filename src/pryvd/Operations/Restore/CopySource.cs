using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>A copy on a node as the source of a restore. The job stores it as text, in the place of the id of a backup.</summary>
public sealed record CopySource(NodeId Node, string Id)
{
    private const string Prefix = "copy";

    /// <summary>Null if the text names another kind of source.</summary>
    public static CopySource? Parse(string text) =>
        text.Split(':') is [Prefix, var node, var id] ? new CopySource(new NodeId(node), id) : null;

    public override string ToString() => $"{Prefix}:{Node.Value}:{Id}";
}
