using Pryvd.Model.Components;

namespace Pryvd.Model;

/// <summary>Keeps containers on the nodes whose processors can run their images.</summary>
internal static class Architectures
{
    /// <summary>The tag with a node's architecture as images name it, such as amd64. Nodes of the previous release lack it.</summary>
    public const string Tag = Settings.Prefix + "arch";

    public static string? ValueOf(Node node) =>
        node.Tags.Items.GetValueOrDefault(Tag) ?? node.ReportedTags.Items.GetValueOrDefault(Tag);

    public static bool AreMixed(IEnumerable<Node> nodes) => nodes.Select(ValueOf).OfType<string>().Distinct().Skip(1).Any();

    public static TagConstraint? FindConstraint(ComponentSpec? spec) => spec?.Constraints.FirstOrDefault(item => item.Key == Tag);

    /// <summary>
    /// Returns the architectures of the nodes to which each project is assigned, or nothing if all nodes are alike. They stand in
    /// for the constraint of a project that was deployed before the cluster became mixed.
    /// </summary>
    public static ILookup<string, string?> InUse(ClusterState state)
    {
        var assignments = AreMixed(state.Nodes.Active.Concat(state.Nodes.Removed)) ? state.Running.Assignments.All : [];
        return assignments.ToLookup(
            item => item.Spec.ProjectName,
            item => state.Nodes.Find(item.Node) is { } node ? ValueOf(node) : null
        );
    }

    /// <summary>Returns why a node cannot run the images of a spec that has no constraint on the architecture, or null.</summary>
    public static string? FindObstacle(ILookup<string, string?> inUse, Node node, ComponentSpec spec)
    {
        if (
            inUse.Count == 0
            || ValueOf(node) is not { } own
            || FindConstraint(spec) is not null
            || spec.ProcessSpecs.All(process => process.Image is null)
        )
        {
            return null;
        }

        var used = inUse[spec.ProjectName];
        return used.Any() && used.All(other => other is not null && other != own)
            ? $"the node has {own} processors, and the images are for {used.First()}"
            : null;
    }
}
