using Pryvd.Model.Components;

namespace Pryvd.Model.Networking;

/// <summary>
/// Answers which machines can serve visitors. A proxy can if its <c>/alive</c> answers, which it does not while its node is withdrawn.
/// The name servers check this themselves. The leader records its own result in a variable. Both also leave out withdrawn nodes,
/// because an operator's own proxy may not know of withdrawals.
/// </summary>
internal static class ServingNodes
{
    public const string Proxy = "proxy";

    /// <summary>The component that 'https enable' creates beside the proxy.</summary>
    public const string Certificates = "certificates";

    /// <summary>The names of the nodes, with the preferred one first. Exists only while something follows the addresses.</summary>
    public const string Key = "https.serving";

    /// <summary>Covers the checks of the name servers, the TTL of their answers, and a run of the operator's command.</summary>
    public static readonly TimeSpan WithdrawalTime = TimeSpan.FromSeconds(20);

    public static List<PublicNode> Proxies(ClusterState state) =>
        PublicNode.Of(state, state.Running.Assignments.ForComponent(Proxy));

    public static string AliveUrl(ClusterState state, Node node) =>
        state.InstanceHostOf(node) is var host && host.Contains(':') ? $"http://[{host}]/alive" : $"http://{host}/alive";

    public static string? TextOf(ClusterState state, string key) =>
        state.Vars.Find(new VarName(VarScope.Cluster, key)) is { IsSecret: false } variable
            ? ExtraVar.Unquote(variable.Json)
            : null;

    /// <summary>Returns the new value of the variable. The preferred node stays while it serves, and the list is never emptied.</summary>
    public static string Next(ClusterState state, Func<PublicNode, bool> isAlive)
    {
        var (proxies, before) = (Proxies(state), Recorded(state));
        var alive = proxies.FindAll(node => isAlive(node));
        var serving = alive.Exists(node => !node.IsWithdrawn) ? alive.FindAll(node => !node.IsWithdrawn) : alive;
        if (serving.Count == 0)
        {
            serving = before.Count > 0 ? before : proxies;
        }

        var preferred = before.FirstOrDefault()?.Node.Id;
        return string.Join(' ', serving.OrderBy(node => node.Node.Id != preferred).Select(node => node.Node.Name));
    }

    /// <summary>Returns the machines of the proxies or of a project, with the preferred one first.</summary>
    public static List<PublicNode> Of(ClusterState state, string component)
    {
        if (component == Proxy)
        {
            return Recorded(state);
        }

        var all = state.Running.Assignments.ForComponent(component).ToList();
        var serving = all.FindAll(item => state.Nodes.Find(item.Node) is { } node && RouteTable.IsServing(state, item, node));
        return PublicNode.Of(state, serving.Count > 0 ? serving : all).FindAll(node => !node.IsWithdrawn);
    }

    /// <summary>Returns why planned work must leave the node on for now, or null.</summary>
    /// <param name="waited">The time since the node began to drain.</param>
    public static string? FindWithdrawalWait(ClusterState state, Node node, TimeSpan waited) =>
        waited < WithdrawalTime && TextOf(state, Key) is not null && IsWithdrawn(state, node.Id)
            ? $"waiting until visitors no longer get the address of {node.Name}"
            : null;

    public static bool IsWithdrawn(ClusterState state, NodeId node) =>
        Proxies(state).Exists(proxy => proxy.IsWithdrawn && proxy.Node.Id == node);

    /// <summary>Whether visitors are being sent to the node, and could be sent to another one.</summary>
    public static bool MustWithdrawBeforeShutdown(ClusterState state, NodeId node) =>
        Recorded(state) is { Count: > 1 } serving && serving.Exists(proxy => proxy.Node.Id == node);

    private static List<PublicNode> Recorded(ClusterState state)
    {
        var proxies = Proxies(state);
        return [.. (TextOf(state, Key) ?? "").Split(' ').SelectMany(name => proxies.Where(proxy => proxy.Node.Name == name))];
    }
}
