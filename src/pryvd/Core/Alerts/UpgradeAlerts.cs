using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Alerts;

/// <summary>Builds the notices that an operator needs during and after an upgrade.</summary>
internal static class UpgradeAlerts
{
    private const int MaxListedNames = 10;

    public static IEnumerable<Notice> Collect(ClusterState state) =>
        Versions(state)
            .Select(text => new Notice(AlertCode.MixedVersions, "cluster/versions", text) { IsTransient = true })
            .Concat(Guards(state).Select(text => new Notice(AlertCode.GuardOutdated, "cluster/guards", text)));

    /// <summary>If nodes run different versions, lists the nodes by version.</summary>
    public static IEnumerable<string> Versions(ClusterState state)
    {
        var versions = state
            .Nodes.Active.GroupBy(node => CommandVersions.ReleaseOf(node), StringComparer.Ordinal)
            .OrderBy(group => group.First().CommandVersion)
            .ThenBy(group => group.Key, StringComparer.Ordinal)
            .ToList();
        if (versions.Count < 2)
        {
            return [];
        }

        var all = string.Join("; ", versions.Select(group => $"pryvd {group.Key} on {ListNames([.. group])}"));
        return [$"The nodes have different versions: {all}. Upgrade the older ones."];
    }

    /// <summary>
    /// Reports nodes whose guard process still runs the previous pryvd version. An upgrade does not restart the guard, because
    /// the instances are its child processes.
    /// </summary>
    private static IEnumerable<string> Guards(ClusterState state)
    {
        var waiting = state
            .Nodes.Active.Where(node =>
                node.Warnings.Any(warning => warning is { Kind: NodeWarningKind.GuardOutdated, IsOutdatedMirror: false })
            )
            .ToList();
        return waiting.Count == 0
            ? []
            :
            [
                $"The guard of {ListNames(waiting)} still runs the previous version. An upgrade does not restart this "
                    + "process, which supervises the projects. They are safe, but containers may need the new "
                    + "guard. A reboot updates the guard: 'pryvd node roll --reboot' reboots the machines one at a time.",
            ];
    }

    private static string ListNames(List<Node> nodes) =>
        string.Join(", ", nodes.Take(MaxListedNames).Select(node => node.Name))
        + (nodes.Count > MaxListedNames ? $" and {nodes.Count - MaxListedNames} more" : "");
}
