using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>
/// A restore source that is an old copy of an instance's data on some node, instead of a backup. The restore job stores it as
/// text in place of the backup id.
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
