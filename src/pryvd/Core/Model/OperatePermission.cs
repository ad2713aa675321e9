namespace Pryvd.Model;

/// <summary>
/// Decides whether clients on a node may change the cluster and read its secrets. The tag <c>operate=no</c>, set in the cluster,
/// forbids both. It is allowed only on nodes outside the Raft group. Any Raft member may become a voter, and voters store all of
/// the cluster's keys.
/// </summary>
public static class OperatePermission
{
    private const string Key = "operate";
    private const string Yes = "yes";
    private const string No = "no";

    /// <summary>
    /// Whether clients on the node may change the cluster and read its secrets. Tags that the node itself reports are ignored.
    /// </summary>
    public static bool MayOperate(this Node node) =>
        node.Role != NodeRole.Observer || node.Tags.Items.GetValueOrDefault(Key) != No;

    /// <summary>The error message for clients on a read-only node.</summary>
    public static string ReadOnlyMessage(this Node node) =>
        $"Node {node.Name} has the tag operate=no, so it is read-only: clients there cannot change the cluster or read its secrets. Use another node.";

    /// <summary>Returns an error message if the operate tag is invalid for the node, otherwise null.</summary>
    /// <param name="tags">The tags to assign.</param>
    /// <param name="node">The node that gets the tags, or null if it has not joined yet.</param>
    public static string? Validate(IEnumerable<KeyValuePair<string, string>> tags, Node? node) =>
        tags.FirstOrDefault(tag => tag.Key == Key).Value switch
        {
            null or Yes => null,
            No when node is null or { Role: NodeRole.Observer } => null,
            No => $"Node {node.Name} can become a voter, and voters store the cluster's keys. Remove it and let it join "
                + "again with a token from 'pryvd token create --role observer'.",
            var other => $"{Key} must be {Yes} or {No}, not '{Clip.To(other, Names.MaxName)}'.",
        };
}
