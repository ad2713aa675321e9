namespace Pryvd.Model;

/// <summary>Gives a node's tags to everything that selects nodes: placement, 'stays_in', users and rolls.</summary>
internal static class NodeTags
{
    public const string Datacenter = "datacenter";
    public const string Group = "group";
    public const string Node = "node";

    /// <summary>Returns the value of a tag, or null. The node's datacenter, group, name and duties also count as tags.</summary>
    public static string? ValueOf(Node node, string key) =>
        key switch
        {
            Datacenter => node.Datacenter,
            Group => node.Group,
            Node => node.Name,
            _ => Duties.TagOf(node, key) ?? node.EffectiveTags.Items.GetValueOrDefault(key),
        };

    public static bool HasAll(Node node, IEnumerable<KeyValuePair<string, string>> tags) =>
        tags.All(tag => ValueOf(node, tag.Key) == tag.Value);

    /// <summary>
    /// Adds the tags of plugins to those that a node reports, as many as fit. A plugin cannot replace a tag, assign a duty or set
    /// a tag of pryvd itself.
    /// </summary>
    public static TagSet WithPlugins(TagSet reported, IEnumerable<KeyValuePair<string, string>> plugins)
    {
        var added = plugins
            .Where(tag => !reported.Has(tag.Key) && !IsReserved(tag.Key))
            .OrderBy(tag => tag.Key, StringComparer.Ordinal)
            .Take(TagSet.MaxTags - reported.Count);
        return reported.With(TagSet.From(added));
    }

    private static bool IsReserved(string key) =>
        Duties.IsReserved(key) || key.StartsWith(Settings.Prefix, StringComparison.Ordinal);
}
