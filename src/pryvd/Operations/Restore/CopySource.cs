using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>
/// Identifies an older copy of an instance's data folder on a node as the source of a restore. The job stores this value as text,
/// in the field that otherwise holds a backup id.
/// </summary>
public sealed record CopySource(NodeId Node, string Id)
{
    private const string Prefix = "copy";

    /// <summary>
    /// Parses the text form. Returns null if the text refers to another kind of restore source, such as a backup.
    /// </summary>
    public static CopySource? Parse(string text) =>
        text.Split(':') is [Prefix, var node, var id] ? new CopySource(new NodeId(node), id) : null;

    public override string ToString() => $"{Prefix}:{Node.Value}:{Id}";
}
