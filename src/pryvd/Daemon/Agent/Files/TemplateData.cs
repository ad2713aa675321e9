using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Files;

/// <summary>
/// The data that templates can read, for one version of the cluster state. Lists are built on first use and shared by all
/// instances on this node.
/// </summary>
/// <param name="previous">The template data for the previous cluster state, or null if there is none.</param>
internal sealed class TemplateData(ClusterState state, AgentSelf self, TemplateData? previous)
{
    private const string AllNamespaces = "*";

    private readonly string _group = state.Nodes.Find(self.Node)?.Group ?? "";
    private readonly Dictionary<string, TemplateList<TemplateInstance>> _instances = new(StringComparer.Ordinal);
    private readonly ListCache _cache = previous?._cache ?? new ListCache();
    private TemplateList<TemplateNode>? _nodes;
    private readonly Dictionary<string, TemplateList<Route>> _routes = new(StringComparer.Ordinal);
    private ILookup<string, string>? _namespaceOfLogin;

    public AgentSelf Self => self;

    public RouteHolds Holds { get; init; } = RouteHolds.None;

    public string Group => _group;

    public string Zone => field ??= TemplateZone.Build(state, self.Node);

    /// <summary>Resolves a variable for a component on this node. Returns null if it is not set.</summary>
    public ExtraVar? Variable(string component, string key) =>
        VarResolution.Find(state, self.Name, _group, component, key) ?? NamespaceLogin(component, key);

    /// <summary>Returns the role of a replica, or null if the instance is not replicated.</summary>
    public RoleInfo? RoleOf(Assignment assignment) => RoleInfo.From(state, assignment);

    /// <summary>
    /// Returns a component's instances that should be running, in order. Empty if the component does not exist.
    /// </summary>
    public TemplateList<TemplateInstance> Instances(string component)
    {
        if (!_instances.TryGetValue(component, out var list))
        {
            var items = state
                .Running.Assignments.ForComponent(component)
                .Where(assignment => assignment.Wanted)
                .Select(ToTemplateInstance)
                .OfType<TemplateInstance>()
                .ToList();
            _instances[component] =
                _cache.Instances[component] =
                list =
                    TemplateList<TemplateInstance>.CreateOrReuse(
                        items,
                        _cache.Instances.GetValueOrDefault(component),
                        TemplateValues.From
                    );
        }

        return list;
    }

    public TemplateList<TemplateNode> Nodes =>
        _nodes ??= _cache.Nodes = TemplateList<TemplateNode>.CreateOrReuse(
            [
                .. state.Nodes.Active.Select(node => new TemplateNode(
                    node.Name,
                    node.Host,
                    node.Datacenter,
                    node.Group,
                    node.State.Word(),
                    node.EffectiveTags
                )),
            ],
            _cache.Nodes,
            TemplateValues.From
        );

    /// <summary>
    /// Returns the routes of an instance's namespace. A proxy on the node's network in the default namespace gets all routes.
    /// </summary>
    public TemplateList<Route> RoutesFor(Assignment reader)
    {
        var own = NamespaceName.OfComponent(reader.Instance.Component);
        return RoutesIn(own == NamespaceName.Default && !PartNetworks.IsIsolated(reader) ? AllNamespaces : own);
    }

    private TemplateList<Route> RoutesIn(string pattern)
    {
        if (!_routes.TryGetValue(pattern, out var list))
        {
            var routes = RouteTable.Build(state, self.Node, component =>
                NamespaceName.Matches(pattern, NamespaceName.OfComponent(component))
            );
            list = TemplateList<Route>.CreateOrReuse(
                [.. ProxyRoutes.From(state, routes).Served.Select(route => Holds.Apply(state.Running, route))],
                _cache.Routes.GetValueOrDefault(pattern),
                TemplateValues.From
            );
            _routes[pattern] = _cache.Routes[pattern] = list;
        }

        return list;
    }

    /// <summary>Whether the variables, nodes and instances are unchanged in the given cluster state.</summary>
    public bool IsCurrentFor(ClusterState other) =>
        ReferenceEquals(state.Vars, other.Vars)
        && ReferenceEquals(state.Nodes, other.Nodes)
        && ReferenceEquals(state.Addresses, other.Addresses)
        && ReferenceEquals(state.Running, other.Running);

    /// <summary>Lets the proxy of the default namespace read the login that another namespace has set for its own host name.</summary>
    private ExtraVar? NamespaceLogin(string component, string key)
    {
        if (HostLogins.HostOf(key) is null || NamespaceName.IsQualified(component))
        {
            return null;
        }

        _namespaceOfLogin ??= RoutesIn(AllNamespaces)
            .Items.SelectMany(route => route.Logins, (route, login) => (login.Name.Key, route.Namespace))
            .ToLookup(login => login.Key, login => login.Namespace);
        return _namespaceOfLogin[key].FirstOrDefault() is { } space ? HostLogins.Find(state, space, key) : null;
    }

    private TemplateInstance? ToTemplateInstance(Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is not { } node
            ? null
            : new TemplateInstance(
                assignment.Instance.ToString(),
                assignment.Instance.Component,
                assignment.Instance.Ordinal,
                node.Name,
                node.Datacenter,
                state.InstanceHostOf(node),
                (state.Running.StatusOf(assignment)?.State ?? InstanceState.Pending).Word(),
                RouteTable.IsServing(state, assignment, node),
                assignment.Ports,
                assignment.Role
            );

    /// <summary>
    /// Caches the latest lists between reloads, so that an unchanged list can be detected by reference equality.
    /// </summary>
    private sealed class ListCache
    {
        public Dictionary<string, TemplateList<TemplateInstance>> Instances { get; } = new(StringComparer.Ordinal);

        public TemplateList<TemplateNode>? Nodes { get; set; }

        public Dictionary<string, TemplateList<Route>> Routes { get; } = new(StringComparer.Ordinal);
    }
}
