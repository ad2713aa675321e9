namespace Pryvd.Model;

/// <summary>
/// A hidden node is one to which some other node cannot connect, as behind NAT. The node finds that out itself, and reports it in
/// its tags.
/// </summary>
internal static class HiddenNodes
{
    public const string Tag = Settings.Prefix + "hidden";

    /// <summary>Lists the ids of the other hidden nodes to which the node has connected, such as those on its own LAN.</summary>
    public const string NeighboursTag = Tag + ".neighbours";

    /// <summary>This many ids fit into the value of a tag.</summary>
    private const int MaxNeighbours = 15;

    public static bool IsHidden(this Node node) => node.ReportedTags.Has(Tag);

    /// <summary>Returns the tags of a hidden node. A neighbour stays listed while it is down, so that it keeps its standbys.</summary>
    /// <param name="reached">The nodes to which the node has connected since its daemon started.</param>
    public static TagSet TagsOf(ClusterState state, Node self, IEnumerable<NodeId> reached)
    {
        var neighbours = NeighboursOf(self)
            .Union(reached)
            .Where(id => state.Nodes.Find(id) is { IsRemoved: false } other && other.IsHidden())
            .Take(MaxNeighbours)
            .Select(id => id.Value);
        var tags = new Dictionary<string, string> { [Tag] = "yes", [NeighboursTag] = string.Join(',', neighbours) };
        return TagSet.From(tags.Where(tag => tag.Value.Length > 0));
    }

    /// <summary>Whether one of two nodes is known to be able to connect to the other.</summary>
    public static bool AreConnected(Node one, Node other) =>
        !one.IsHidden() || !other.IsHidden() || NeighboursOf(one).Contains(other.Id) || NeighboursOf(other).Contains(one.Id);

    /// <summary>Returns why the other node cannot keep a standby of the home's data, as the predicate of a sentence, or null.</summary>
    /// <param name="isMirrored">A mirror connects without the daemons, so only the tunnel leads it to a hidden node.</param>
    public static string? FindObstacle(ClusterState state, Node home, Node other, bool isMirrored)
    {
        if (!AreConnected(home, other))
        {
            return $"has no connection to {home.Name} in either direction";
        }

        return isMirrored && other.IsHidden() && state.Cluster?.Network is null
            ? "accepts no connections, and needs the private network for a mirror ('pryvd network enable')"
            : null;
    }

    private static IEnumerable<NodeId> NeighboursOf(Node node) =>
        (node.ReportedTags.Items.GetValueOrDefault(NeighboursTag) ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(id => new NodeId(id));
}
