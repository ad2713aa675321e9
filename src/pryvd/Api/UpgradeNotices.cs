using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Notices;

namespace Pryvd.Api;

/// <summary>What an operator should know in the middle of an upgrade, and after it.</summary>
internal static class UpgradeNotices
{
    private const int Most = 10;

    /// <summary>What each version of the command set brought, in the words of the manual.</summary>
    private static readonly (uint Since, string News)[] News =
    [
        (CommandVersions.Second, "users, jobs such as moves and rolls, backups, replicas, containers, rendered files, sources of machines, and updates with canaries, pauses and rollbacks"),
        (CommandVersions.Third, "a record of which copies of an instance have all that it acknowledged, so that only those take over"),
        (CommandVersions.Fourth, "standbys, messages when something needs a look, and versions that go back by themselves when they fail, although their file does not say 'update'"),
    ];

    public static IEnumerable<Notice> Of(ClusterState state) =>
        Versions(state).Select(text => new Notice(AlertCode.MixedVersions, "cluster/versions", text) { IsPassing = true })
            .Concat(Guards(state).Select(text => new Notice(AlertCode.GuardOutdated, "cluster/guards", text)));

    /// <summary>The nodes by their versions, while these differ, and what waits for the older ones.</summary>
    public static IEnumerable<string> Versions(ClusterState state)
    {
        var versions = state.Nodes.Living.GroupBy(node => CommandVersions.ReleaseOf(node), StringComparer.Ordinal).OrderBy(group => group.First().CommandVersion).ThenBy(group => group.Key, StringComparer.Ordinal).ToList();
        if (versions.Count < 2)
        {
            return [];
        }

        var (oldest, newest) = (state.Nodes.Living.Min(node => node.CommandVersion), state.Nodes.Living.Max(node => node.CommandVersion));
        var waiting = News.Where(item => item.Since > oldest && item.Since <= newest && item.Since > state.Cluster?.ClusterVersion).Select(item => item.News).ToList();
        var all = string.Join("; ", versions.Select(group => $"pryvd {group.Key} on {Named([.. group])}"));
        return [$"The nodes have different versions: {all}. {(waiting.Count > 0 ? $"This starts when all have the newest: {string.Join("; ", waiting)}." : "Upgrade the older ones.")}"];
    }

    /// <summary>An upgrade leaves the guard as it is, because instances are its children.</summary>
    private static IEnumerable<string> Guards(ClusterState state)
    {
        var waiting = state.Nodes.Living.Where(node => node.Warnings.Any(warning => warning.Kind == NodeWarningKind.GuardOutdated)).ToList();
        return waiting.Count == 0 ? [] :
        [
            $"The guard of {Named(waiting)} is still that of the version before, because an upgrade stops no instance. What runs there is safe; containers may need the new guard. "
            + "A reboot brings it: 'pryvd node roll --reboot' reboots the machines one after the other.",
        ];
    }

    private static string Named(List<Node> nodes) =>
        string.Join(", ", nodes.Take(Most).Select(node => node.Name)) + (nodes.Count > Most ? $" and {nodes.Count - Most} more" : "");
}
