using System.IO.Hashing;
using System.Text;
using Pryvd.Model;

namespace Pryvd.LogCollection;

/// <summary>Decides which nodes collect the logs of each datacenter.</summary>
internal static class Collectors
{
    /// <summary>
    /// Returns the datacenter's log collectors. If it has none, returns those of the configured fallback datacenter.
    /// </summary>
    public static IReadOnlyList<Node> ForDatacenter(ClusterState state, string datacenter)
    {
        var local = In(state, datacenter);
        return local.Count > 0 || LogSettings.SendTo(state.Vars) is not { } other ? local : In(state, other);
    }

    /// <summary>Returns the nodes that may store a datacenter's logs, including nodes that no longer collect them.</summary>
    public static IReadOnlyList<Node> WithLines(ClusterState state, string datacenter)
    {
        var collectors = ForDatacenter(state, datacenter);
        var other = LogSettings.SendTo(state.Vars);
        return
        [
            .. collectors,
            .. state.Nodes.Active.Where(node =>
                !node.Has(Duty.Logs) && node.KeepsLogs() && (node.Datacenter == datacenter || node.Datacenter == other)
            ),
        ];
    }

    /// <summary>
    /// Returns the log collectors in the order in which a sending node tries them. Hashing spreads the senders over the
    /// collectors. A sender that is itself a collector tries itself last, because its logs are needed most when it is down.
    /// </summary>
    public static IReadOnlyList<Node> InPreferredOrder(ClusterState state, string datacenter, NodeId sender) =>
        [
            .. ForDatacenter(state, datacenter)
                .OrderBy(node => node.Id == sender)
                .ThenBy(node => XxHash64.HashToUInt64(Encoding.UTF8.GetBytes($"{sender.Value} {node.Id.Value}"))),
        ];

    /// <summary>Whether a log collector may accept log lines from a node in another datacenter.</summary>
    public static bool MayAccept(ClusterState state, string here, string from) =>
        here == from || LogSettings.SendTo(state.Vars) == here;

    private static List<Node> In(ClusterState state, string datacenter) =>
        [.. state.Nodes.Active.Where(node => node.Datacenter == datacenter && node.Has(Duty.Logs))];
}
