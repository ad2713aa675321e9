using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Files;

/// <summary>
/// The data that templates can read, for one version of the cluster state. Lists are built on first use and shared by all
/// instances on this node.
/// </summary>
/// <param name="previous">The template data for the previous cluster state, or null if there is none.</param>
internal sealed class TemplateData(ClusterState state, AgentSelf self, TemplateData? previous)
{
    private readonly string _group = state.Nodes.Find(self.Node)?.Group ?? "";
    private readonly Dictionary<string, TemplateList<TemplateInstance>> _instances = new(StringComparer.Ordinal);
    private readonly ListCache _cache = previous?._cache ?? new ListCache();
    private TemplateList<TemplateNode>? _nodes;
    private TemplateList<Route>? _routes;

    public AgentSelf Self => self;

    public string Group => _group;

    /// <summary>Resolves a variable for a component on this node. Returns null if it is not set.</summary>
    public ExtraVar? Variable(string component, string key) => VarResolution.Find(state, self.Name, _group, component, key);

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

    /// <summary>The routing table, which maps host names to healthy instances.</summary>
    public TemplateList<Route> Routes =>
        _routes ??= _cache.Routes = TemplateList<Route>.CreateOrReuse(
            [.. RouteTable.Build(state, self.Node)],
            _cache.Routes,
            TemplateValues.From
        );

    /// <summary>Whether the variables, nodes and instances are unchanged in the given cluster state.</summary>
    public bool IsCurrentFor(ClusterState other) =>
        ReferenceEquals(state.Vars, other.Vars)
        && ReferenceEquals(state.Nodes, other.Nodes)
        && ReferenceEquals(state.Addresses, other.Addresses)
        && ReferenceEquals(state.Running, other.Running);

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

        public TemplateList<Route>? Routes { get; set; }
    }
}
