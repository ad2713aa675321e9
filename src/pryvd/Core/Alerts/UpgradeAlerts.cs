using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;

namespace Pryvd.Alerts;

/// <summary>Builds the notices that an operator needs during and after an upgrade.</summary>
internal static class UpgradeAlerts
{
    private const int MaxListedNames = 10;

    /// <summary>The features that each version of the Raft command format added, named as in the manual.</summary>
    private static readonly (uint Since, string News)[] News =
    [
        (
            FeatureVersions.Jobs,
            "users, jobs such as moves and rolls, backups, replicas, containers, rendered files, discovery sources, "
                + "and updates with canaries, pauses and rollbacks"
        ),
        (FeatureVersions.InSyncFollowers, "failover only to replicas that have all acknowledged writes"),
        (
            FeatureVersions.Standbys,
            "standbys, alert notifications, and automatic rollback of failed versions even if their file has no 'update' key"
        ),
        (
            FeatureVersions.LongLeases,
            "sticky and redirecting routes, alerts and rollbacks for failed requests, "
                + "leases that keep instances with a standby running during a short network outage"
        ),
    ];

    public static IEnumerable<Notice> Collect(ClusterState state) =>
        Versions(state)
            .Select(text => new Notice(AlertCode.MixedVersions, "cluster/versions", text) { IsTransient = true })
            .Concat(Guards(state).Select(text => new Notice(AlertCode.GuardOutdated, "cluster/guards", text)));

    /// <summary>
    /// If nodes run different versions, lists the nodes by version, and the features that are unavailable until all nodes are
    /// upgraded.
    /// </summary>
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

        var (oldest, newest) = (
            state.Nodes.Active.Min(node => node.CommandVersion),
            state.Nodes.Active.Max(node => node.CommandVersion)
        );
        var waiting = News.Where(item =>
                item.Since > oldest && item.Since <= newest && item.Since > state.Cluster?.ClusterVersion
            )
            .Select(item => item.News)
            .ToList();
        var all = string.Join("; ", versions.Select(group => $"pryvd {group.Key} on {ListNames([.. group])}"));
        var advice =
            waiting.Count > 0
                ? $"These features become available when all nodes run the newest version: {string.Join("; ", waiting)}."
                : "Upgrade the older ones.";
        return [$"The nodes have different versions: {all}. " + $"{advice}"];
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
                    + "process, which supervises the instances. Running instances are safe, but containers may need the new "
                    + "guard. A reboot updates the guard: 'pryvd node roll --reboot' reboots the machines one at a time.",
            ];
    }

    private static string ListNames(List<Node> nodes) =>
        string.Join(", ", nodes.Take(MaxListedNames).Select(node => node.Name))
        + (nodes.Count > MaxListedNames ? $" and {nodes.Count - MaxListedNames} more" : "");
}
