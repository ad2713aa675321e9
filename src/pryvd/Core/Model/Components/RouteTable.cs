using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;

namespace Pryvd.Model.Components;

/// <summary>
/// Maps host names to the healthy instances that serve them. The table is derived only from the replicated state, so every node
/// can build it without a leader.
/// </summary>
public static class RouteTable
{
    /// <summary>
    /// Returns the routes of all components sorted by host, including hosts without a healthy instance. Targets are sorted by
    /// instance.
    /// </summary>
    /// <param name="proxyNode">The node whose proxy uses the table, if any.</param>
    public static IReadOnlyList<Route> Build(ClusterState state, NodeId? proxyNode = null) => Build(state, proxyNode, _ => true);

    /// <param name="includes">Selects components by name.</param>
    internal static IReadOnlyList<Route> Build(ClusterState state, NodeId? proxyNode, Func<string, bool> includes)
    {
        var hosts = new SortedDictionary<string, SortedDictionary<string, List<RouteTarget>>>(StringComparer.Ordinal);
        var declared = new Dictionary<string, RouteSpec>(StringComparer.Ordinal);
        var rules = new RulesInUse();
        var owners = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var component in state.Running.Components.Values.Where(item => !item.Deleting && includes(item.Name)))
        {
            foreach (var route in component.Spec.Routes.Where(route => !route.IsPrivate))
            {
                foreach (var host in NamesOf(state, component, route))
                {
                    GetOrAddTargets(hosts, host, route.Path);
                    declared.TryAdd(host + route.Path, route);
                    rules.Declare(host + route.Path, component.Name, route.Rules);
                    owners.TryAdd(host, component.Name);
                }
            }
        }

        foreach (var assignment in state.Running.Assignments.All.Where(item => includes(item.Instance.Component)))
        {
            Add(hosts, rules, state, assignment, proxyNode);
        }

        return
        [
            .. hosts.Select(host => new Route(host.Key, host.Value.GetValueOrDefault("", []))
            {
                Paths =
                [
                    .. host
                        .Value.Where(path => path.Key.Length > 0)
                        .Select(path => new RoutePath(path.Key, path.Value)
                        {
                            IsSticky = declared.GetValueOrDefault(host.Key + path.Key) is { IsSticky: true },
                            Rules = rules.For(host.Key + path.Key),
                        }),
                ],
                Rules = rules.For(host.Key),
                HasRoot = host.Value.ContainsKey(""),
                IsSticky = declared.GetValueOrDefault(host.Key) is { IsSticky: true },
                Redirect = declared.GetValueOrDefault(host.Key)?.Redirect ?? "",

                // A host name that no component declares any more is here because of an instance that still serves it.
                Namespace = NamespaceName.OfComponent(
                    owners.GetValueOrDefault(host.Key) ?? host.Value.Values.First()[0].Instance.Component
                ),
            }),
        ];
    }

    internal static IEnumerable<string> NamesOf(ClusterState state, Component component, RouteSpec route) =>
        HostPattern.ForInstance(route.Host, default) == route.Host
            ? [route.Host]
            : state
                .Running.Assignments.ForComponent(component.Name)
                .Select(assignment => HostPattern.ForInstance(route.Host, assignment.Instance))
                .Distinct(StringComparer.Ordinal);

    private static void Add(
        SortedDictionary<string, SortedDictionary<string, List<RouteTarget>>> hosts,
        RulesInUse rules,
        ClusterState state,
        Assignment assignment,
        NodeId? proxyNode
    )
    {
        if (assignment.Spec.Routes.Count == 0 || state.Nodes.Find(assignment.Node) is not { } node || !MayServe(node))
        {
            return;
        }

        // Until a node has reported its WireGuard key, its private address is not set up. Its own proxy uses the regular address
        // until then, so that no request fails while the private network is being enabled.
        var address = node.Id == proxyNode && node.NetworkKey.Length == 0 ? node.Host : state.InstanceHostOf(node);

        // Use the routes of the instance's assigned spec, which may be older than the component's current spec.
        var isFollower = assignment.Role == InstanceRole.Follower;
        var served =
            from route in assignment.Spec.Routes
            where route.ToFollowers == isFollower || Users.UserReplicaRules.IsRouteToReplicas(assignment.Spec, route)
            where !route.IsPrivate && route.Port.Length > 0
            from number in CopyPorts.Served(state.Running, assignment, route.Port)
            select (route, number);
        foreach (var (route, number) in served)
        {
            var host = HostPattern.ForInstance(route.Host, assignment.Instance);
            if (!rules.Admit(host + route.Path, assignment.Instance.Component, route.Rules))
            {
                continue;
            }

            // Check whether the port is bound to specific node addresses. Such a port is not reachable at the node's address in
            // the private network.
            var hasAddress = assignment.Spec.Ports.Any(port => port.Name == route.Port && port.Address.Length > 0);
            GetOrAddTargets(hosts, host, route.Path)
                .Add(
                    new RouteTarget(
                        assignment.Instance,
                        node.Name,
                        hasAddress ? node.Host : address,
                        number,
                        assignment.Generation
                    )
                    {
                        NodeHost = node.Host,
                        OwnPort = assignment.Spec.Ports.FirstOrDefault(port => port.Name == route.Port)?.Inside ?? number,
                        IsHttps = assignment.Spec.ProcessSpecs.Any(process =>
                            process.Checks.Any(check => check.Kind == CheckKind.Https && check.Port == route.Port)
                        ),
                    }
                );
        }
    }

    private static List<RouteTarget> GetOrAddTargets(
        SortedDictionary<string, SortedDictionary<string, List<RouteTarget>>> hosts,
        string host,
        string path
    )
    {
        if (!hosts.TryGetValue(host, out var paths))
        {
            hosts[host] = paths = new(StringComparer.Ordinal);
        }

        if (!paths.TryGetValue(path, out var targets))
        {
            paths[path] = targets = [];
        }

        return targets;
    }

    /// <summary>Returns true if the instance is healthy, as far as the cluster knows, and its node is responsive.</summary>
    public static bool IsServing(ClusterState state, Assignment assignment, Node node) =>
        state.Running.IsServing(assignment) && MayServe(node);

    private static bool MayServe(Node node) => !node.IsUnresponsive && !node.IsRemoved;

    /// <summary>
    /// Chooses the rules of each route. New rules apply at once, and removed ones until the last instance with them has left.
    /// </summary>
    private sealed class RulesInUse
    {
        private readonly Dictionary<string, RouteRules> _byRoute = new(StringComparer.Ordinal);
        private readonly Dictionary<(string Route, string Component), RouteRules> _declared = [];

        public RouteRules For(string route) => _byRoute.GetValueOrDefault(route, RouteRules.None);

        public void Declare(string route, string component, RouteRules rules)
        {
            if (rules != RouteRules.None)
            {
                _declared[(route, component)] = rules;
                _byRoute.TryAdd(route, rules);
            }
        }

        /// <summary>Whether an instance gets requests. It does not if it shares a route that has other rules than its own.</summary>
        public bool Admit(string route, string component, RouteRules assigned)
        {
            var own = _declared.GetValueOrDefault((route, component), assigned);
            return own == RouteRules.None || _byRoute.TryAdd(route, own) || _byRoute[route] == own;
        }
    }
}

/// <summary>The instances that serve requests for one host name.</summary>
/// <param name="Host">A DNS name or a pattern (<see cref="HostPattern"/>).</param>
/// <param name="Targets">The targets for all paths that have no route of their own.</param>
public sealed record Route(string Host, IReadOnlyList<RouteTarget> Targets)
{
    public IReadOnlyList<RoutePath> Paths { get; init; } = [];

    /// <summary>False if only <see cref="Paths"/> have routes.</summary>
    public bool HasRoot { get; init; } = true;

    /// <summary>The variables with logins for the names that this route serves. Only the routes of proxies have them.</summary>
    public IReadOnlyList<ExtraVar> Logins { get; init; } = [];

    /// <inheritdoc cref="RouteSpec.IsSticky"/>
    public bool IsSticky { get; init; }

    /// <summary>The host name to which all paths without a route of their own are redirected, or empty.</summary>
    public string Redirect { get; init; } = "";

    /// <summary>The namespace that owns the host name.</summary>
    public string Namespace { get; init; } = NamespaceName.Default;

    /// <summary>The rules for all paths that have no route of their own.</summary>
    public RouteRules Rules { get; init; } = RouteRules.None;

    /// <inheritdoc cref="RoutePath.AuthTargets"/>
    public IReadOnlyList<RouteTarget> AuthTargets { get; init; } = [];

    public IEnumerable<RouteRules> AllRules => Paths.Select(path => path.Rules).Prepend(Rules);

    public bool HasRules => AllRules.Any(rules => rules != RouteRules.None);

    /// <summary>The host name as a proxy sees it that does not know about rules. It has no path, so nothing is served unprotected.</summary>
    public Route WithoutPaths() => new(Host, []) { HasRoot = false, Namespace = Namespace };

    /// <summary>All targets of the host name, for any path.</summary>
    public IEnumerable<RouteTarget> AllTargets => Targets.Concat(Paths.SelectMany(path => path.Targets));

    public bool Equals(Route? other) =>
        other is not null
        && (Host, IsSticky, Redirect, Namespace) == (other.Host, other.IsSticky, other.Redirect, other.Namespace)
        && (HasRoot, Rules) == (other.HasRoot, other.Rules)
        && AuthTargets.SequenceEqual(other.AuthTargets)
        && Logins.SequenceEqual(other.Logins)
        && Targets.SequenceEqual(other.Targets)
        && Paths.SequenceEqual(other.Paths);

    public override int GetHashCode() => HashCode.Combine(Host, Targets.Count, Paths.Count);
}

/// <summary>The instances that serve requests for one URL path of a host name.</summary>
/// <param name="Path">For example /api, which also matches everything below it.</param>
public sealed record RoutePath(string Path, IReadOnlyList<RouteTarget> Targets)
{
    /// <inheritdoc cref="RouteSpec.IsSticky"/>
    public bool IsSticky { get; init; }

    public RouteRules Rules { get; init; } = RouteRules.None;

    /// <summary>The instances of the authentication service. Only the routes of proxies have them.</summary>
    public IReadOnlyList<RouteTarget> AuthTargets { get; init; } = [];

    public bool Equals(RoutePath? other) =>
        other is not null
        && (Path, IsSticky, Rules) == (other.Path, other.IsSticky, other.Rules)
        && Targets.SequenceEqual(other.Targets)
        && AuthTargets.SequenceEqual(other.AuthTargets);

    public override int GetHashCode() => HashCode.Combine(Path, Targets.Count);
}

/// <summary>An instance that serves a route.</summary>
/// <param name="Node">Name of the instance's node.</param>
/// <param name="Address">Host at which other nodes reach the instance, without the port.</param>
/// <param name="Generation">The fencing token. If an instance has two targets, only the target with the higher generation is
/// valid.</param>
public sealed record RouteTarget(InstanceId Instance, string Node, string Address, int Port, long Generation)
{
    /// <summary>The node's regular host name or IP address, as opposed to its address in the private network.</summary>
    public string NodeHost { get; init; } = Address;

    /// <summary>The port on which the program listens. It differs from <see cref="Port"/> in a container.</summary>
    public int OwnPort { get; init; } = Port;

    /// <summary>True if the port serves HTTPS, as inferred from an HTTPS check on it.</summary>
    public bool IsHttps { get; init; }
}
