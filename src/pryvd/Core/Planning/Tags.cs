using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Looks up node tags and matches them against placement constraints. A node's datacenter, group and name are also treated as
/// tags.
/// </summary>
internal static class Tags
{
    public const string Datacenter = NodeTags.Datacenter;
    public const string Node = NodeTags.Node;

    /// <summary>The slot has the tags of a node's plugins before the node's record has them.</summary>
    public static string? ValueOf(NodeSlot slot, string key) =>
        NodeTags.ValueOf(slot.Node, key) switch
        {
            "" when key is Datacenter or NodeTags.Group => null,
            { } value => value,
            null => slot.Tags.Items.GetValueOrDefault(key),
        };

    public static bool IsNodeNameConstraint(TagConstraint constraint) => constraint.Key == Node;

    public static bool Meets(NodeSlot slot, TagConstraint constraint)
    {
        var value = ValueOf(slot, constraint.Key);
        var isMet = value is not null && (constraint.Values.Count == 0 || constraint.Values.Contains(value));
        return isMet != constraint.Not;
    }

    /// <summary>Whether a candidate shares no wider failure domain with the anchor than the current node does.</summary>
    public static bool IsAtLeastAsFar(ComponentSpec spec, NodeSlot anchor, NodeSlot current, NodeSlot candidate) =>
        spec.Spread.All(key => ValueOf(current, key) == ValueOf(anchor, key) || ValueOf(candidate, key) != ValueOf(anchor, key));

    public static string Text(TagConstraint constraint)
    {
        var what = constraint.Values.Count == 0 ? constraint.Key : $"{constraint.Key}={string.Join("|", constraint.Values)}";
        return constraint.Not ? $"not {what}" : what;
    }

    /// <summary>Merges a node's configured tags with the tags that plugins report. Configured tags take precedence.</summary>
    public static TagSet Merge(Model.Node node, TagSet reported) =>
        reported.Count == 0 ? node.EffectiveTags : reported.With(node.EffectiveTags);
}
