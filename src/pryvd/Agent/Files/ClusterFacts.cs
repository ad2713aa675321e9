using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Files;

/// <summary>
/// The cluster data available to the templates of this node's instances, for one state. Each list is built lazily and shared by
/// all instances.
/// </summary>
/// <param name="former">The data of the previous round, or null for the first.</param>
internal sealed class ClusterFacts(ClusterState state, AgentSelf self, ClusterFacts? former)
{
    private readonly string _group = state.Nodes.Find(self.Node)?.Group ?? "";
    private readonly Dictionary<string, SeenList<SeenInstance>> _instances = new(StringComparer.Ordinal);
    private readonly SeenBefore _before = former?._before ?? new SeenBefore();
    private SeenList<SeenNode>? _nodes;
    private SeenList<Route>? _routes;

    public AgentSelf Self => self;

    public string Group => _group;

    /// <summary>Resolves a variable for a component on this node. Returns null if it is not set.</summary>
    public ExtraVar? Variable(string component, string key) => VarResolution.Find(state.Vars, self.Name, _group, component, key);

    /// <summary>Returns the role of a replica, or null if the instance is not replicated.</summary>
    public RoleFacts? RoleOf(Assignment order) => RoleFacts.Of(state, order);

    /// <summary>Returns the wanted instances of a component in order. Empty if the component does not exist.</summary>
    public SeenList<SeenInstance> Instances(string component)
    {
        if (!_instances.TryGetValue(component, out var seen))
        {
            var items = state.Running.Assignments.Of(component).Where(held => held.Wanted).Select(Of).OfType<SeenInstance>().ToList();
            _instances[component] = _before.Instances[component] = seen = SeenList<SeenInstance>.Of(items, _before.Instances.GetValueOrDefault(component), FactValues.Of);
        }

        return seen;
    }

    public SeenList<SeenNode> Nodes => _nodes ??= _before.Nodes = SeenList<SeenNode>.Of(
        [.. state.Nodes.Living.Select(node => new SeenNode(node.Name, node.Host, node.Datacenter, node.Group, node.State.Word(), node.EffectiveTags))], _before.Nodes, FactValues.Of);

    /// <summary>Host names with the healthy instances behind them.</summary>
    public SeenList<Route> Routes => _routes ??= _before.Routes = SeenList<Route>.Of([.. RouteTable.Of(state)], _before.Routes, FactValues.Of);

    /// <summary>Whether this data is certainly still valid for the other state.</summary>
    public bool IsOf(ClusterState other) =>
        ReferenceEquals(state.Vars, other.Vars) && ReferenceEquals(state.Nodes, other.Nodes) && ReferenceEquals(state.Running, other.Running);

    private SeenInstance? Of(Assignment held) => state.Nodes.Find(held.Node) is not { } node ? null : new SeenInstance(
        held.Instance.ToString(), held.Instance.Component, held.Instance.Ordinal, node.Name, node.Datacenter, node.Host,
        (state.Running.StatusOf(held)?.State ?? InstanceState.Pending).Word(), RouteTable.IsServing(state, held, node), held.Ports, held.Role);

    /// <summary>Caches the latest lists across rounds, so that an unchanged list keeps its object identity.</summary>
    private sealed class SeenBefore
    {
        public Dictionary<string, SeenList<SeenInstance>> Instances { get; } = new(StringComparer.Ordinal);

        public SeenList<SeenNode>? Nodes { get; set; }

        public SeenList<Route>? Routes { get; set; }
    }
}
