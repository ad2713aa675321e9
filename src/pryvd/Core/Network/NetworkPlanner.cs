using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Network;

/// <summary>Computes a node's private network configuration from its local copy of the cluster state.</summary>
public sealed partial class NetworkPlanner
{
    private readonly ClusterState _state;
    private readonly LocalNetwork _local;
    private readonly PrivateNetwork _network;
    private readonly Dictionary<NodeId, (Node Node, Ipv4 Address, List<Ipv4> Containers)> _nodes = [];
    private readonly Dictionary<Service, Candidates> _services = [];
    private readonly HashSet<TableElement> _elements = [];
    private readonly HashSet<Ipv4> _live = [];

    private NetworkPlanner(ClusterState state, LocalNetwork local, PrivateNetwork network) =>
        (_state, _local, _network) = (state, local, network);

    /// <summary>How ready an instance is to accept new connections, from best to worst.</summary>
    private enum Readiness
    {
        Healthy,

        /// <summary>
        /// The instance was last reported healthy and its machine responds, but the node's daemon has stopped reporting.
        /// </summary>
        Unconfirmed,

        /// <summary>The instance should be running, but is still starting or fails its health checks.</summary>
        Unhealthy,

        /// <summary>The instance gets no new connections, but its existing connections continue.</summary>
        Leaving,
    }

    /// <summary>
    /// Computes the node's network configuration. Returns null if the private network is disabled or the node is not part of it.
    /// </summary>
    public static NetworkPlan? Plan(ClusterState state, LocalNetwork local) =>
        state.AddressOf(AddressKeys.Node(local.Node)) is { } address
            ? new NetworkPlanner(state, local, state.Cluster!.Network!).Build(address)
            : null;

    /// <summary>
    /// Returns an assignment's ports that are reachable only within the cluster, with their numbers on the node.
    /// </summary>
    public static IEnumerable<(PortSpec Port, int Number)> PrivatePorts(Assignment assignment) =>
        PortsOf(assignment).Where(item => item.Port is { IsPublic: false, IsLocal: false });

    public static IEnumerable<(PortSpec Port, int Number)> PortsOf(Assignment assignment) =>
        assignment
            .Spec.Ports.Where(port => assignment.Ports.ContainsKey(port.Name))
            .Select(port => (port, assignment.Ports[port.Name]));

    private NetworkPlan Build(Ipv4 address)
    {
        AddNodes();
        foreach (var component in _state.Running.Components.Values)
        {
            AddComponent(component.Spec);
        }

        AddOwnPorts();
        AddPublishedPorts();
        _elements.UnionWith(NamespaceIsolation.ElementsOf(_state, _local));
        var bridgeScript = AddServiceIsolation();
        _elements.UnionWith(_local.Bridges.Select(name => new TableElement(Ruleset.Bridges, $"\"{name}\"")));
        var containers = _local.Containers.Values.Concat(_local.Serving.Values.SelectMany(addresses => addresses));
        _elements.UnionWith(containers.Select(own => new TableElement(Ruleset.Containers, $"{own}")));
        var isHidden = _state.Nodes.Find(_local.Node)?.IsHidden() == true;
        var peers = _nodes
            .Values.Where(item => item.Node.Id != _local.Node)
            .ToDictionary(
                item => item.Node.NetworkKey,
                item => new WireGuardPeer(item.Node.Host, string.Join(',', item.Containers.Prepend(item.Address)))
                {
                    IsAwaited = item.Node.IsHidden() && !isHidden,
                    IsKeptAlive = isHidden,
                },
                StringComparer.Ordinal
            );
        var services = _services.ToDictionary(item => item.Key, item => item.Value.ToTargets());
        return new NetworkPlan(_network, address, peers, services, _elements)
        {
            Forwarding = PlanForwarding(address),
            Live = _live,
            BridgeScript = bridgeScript,
        };
    }

    /// <summary>Returns the rules that belong into the table of the bridges.</summary>
    private string AddServiceIsolation()
    {
        if (!NetworkMembers.AnyIsolated(_state))
        {
            return "";
        }

        var members = new NetworkMembers(_state);
        var instances = LocalInstance.ListOn(_state, members, _local);
        _elements.UnionWith(new ServiceIsolation(_state, _local, instances).Build(members));
        return BridgeRules.For(instances);
    }

    private void AddNodes()
    {
        _live.Add(_network.Mirror);
        foreach (var node in _state.Nodes.Active.Where(node => node.NetworkKey.Length > 0 || node.Id == _local.Node))
        {
            if (_state.AddressOf(AddressKeys.Node(node.Id)) is not { } address)
            {
                continue;
            }

            _nodes[node.Id] = (node, address, []);
            if (!IsGone(node))
            {
                _live.Add(address);
            }

            if (!node.MayOperate())
            {
                _elements.Add(new TableElement(Ruleset.Restricted, $"{address}"));
            }
        }
    }

    private void AddComponent(ComponentSpec spec)
    {
        var ports = ServicePorts.For(spec).ToList();
        var primaries = Declare(AddressKeys.Component(spec.Name), ports, Readiness.Unconfirmed);
        var followers = Declare(AddressKeys.Followers(spec.Name), ports, Readiness.Unconfirmed);
        var parts = spec.Parts.Select(part => DeclarePart(spec, part)).ToList();
        if (spec.Kind != MemberKind.Main && _state.Running.Components.GetValueOrDefault(spec.ProjectName)?.Spec is { } owner)
        {
            // The copies of a part on further nodes also answer under the names of their project.
            var shared = ServicePorts.For(owner).Where(item => spec.Ports.Any(port => port.Name == item.Item1.Name));
            primaries.AddRange(Declare(AddressKeys.Component(owner.Name), [.. shared], Readiness.Unconfirmed));
            parts.AddRange(spec.Parts.Select(part => DeclarePart(owner, part)));
        }

        foreach (var assignment in _state.Running.Assignments.ForComponent(spec.Name))
        {
            // Allow connections to unhealthy instances, unless the component has a primary and followers. Instances that form
            // their own cluster must be able to reach each other before any of them can become healthy.
            var worst = spec.IsReplicated ? Readiness.Unconfirmed : Readiness.Unhealthy;
            var instance = Declare(AddressKeys.Instance(assignment.Instance), ports, worst);
            var containers = AddContainers(assignment);
            if (ReadinessOf(assignment) is not { } readiness)
            {
                continue;
            }

            if (assignment.Role == InstanceRole.Follower)
            {
                Offer(followers, assignment, readiness);
                continue;
            }

            Offer(primaries, assignment, readiness);
            Offer(instance, assignment, readiness);
            foreach (var (container, allPorts, declared) in parts)
            {
                Offer(declared, assignment, readiness);
                if (containers.TryGetValue(container, out var address))
                {
                    allPorts?.Add(new Target(address, 0), readiness);
                }
            }
        }
    }

    /// <summary>
    /// Registers the stable IP address of one service of a component. The service gets connections even if its instance is
    /// unhealthy, because another service of the instance may be the unhealthy one.
    /// </summary>
    /// <returns>
    /// The service whose container has the address, and the candidate targets for forwarding: either one set for all ports, or
    /// one per declared port.
    /// </returns>
    private (string Container, Candidates? AllPorts, List<(string, Candidates)> Declared) DeclarePart(
        ComponentSpec spec,
        PartSpec part
    )
    {
        var key = AddressKeys.Part(spec.Name, part.Name);
        if (!ServicePorts.HasAllPorts(part))
        {
            return ("", null, Declare(key, [.. ServicePorts.For(spec, part.Name)], Readiness.Unhealthy));
        }

        var allPorts = _state.AddressOf(key) is { } address ? GetOrAdd(Service.AllPorts(address), Readiness.Unhealthy) : null;
        return (part.Network.Length > 0 ? part.Network : part.Name, allPorts, []);
    }

    /// <summary>
    /// Registers the ports of one stable IP address. Returns each port's name and the instances that could serve it.
    /// </summary>
    private List<(string Port, Candidates Candidates)> Declare(string key, List<(PortSpec, int)> ports, Readiness worst)
    {
        var declared = new List<(string, Candidates)>();
        if (ports.Count > 0 && _state.AddressOf(key) is { } address)
        {
            foreach (var (port, number) in ports)
            {
                foreach (var protocol in ServicePorts.ProtocolsOf(port))
                {
                    declared.Add((port.Name, GetOrAdd(new Service(address, protocol, number), worst)));
                }
            }
        }

        return declared;
    }

    private Candidates GetOrAdd(Service service, Readiness worst)
    {
        if (!_services.TryGetValue(service, out var candidates))
        {
            _services[service] = candidates = new Candidates(worst);
        }

        return candidates;
    }

    private void Offer(List<(string Port, Candidates Candidates)> services, Assignment assignment, Readiness readiness)
    {
        var address = assignment.Node == _local.Node ? _network.Mirror : _nodes[assignment.Node].Address;
        foreach (var (port, candidates) in services)
        {
            if (!assignment.Ports.TryGetValue(port, out var number))
            {
                continue;
            }

            var whileServing = readiness == Readiness.Unhealthy ? Readiness.Healthy : readiness;
            foreach (var copy in CopyPorts.NumbersOf(_state.Running, assignment, port))
            {
                candidates.Add(new Target(address, copy.Number), copy.Serves ? whileServing : Readiness.Leaving);
            }

            if (StandIns.SparePortOf(assignment, port) is not { } spare)
            {
                candidates.Add(new Target(address, number), readiness);
                continue;
            }

            // Two processes run during this kind of update. New connections go to the one that is currently serving, and the
            // other keeps its open connections.
            var served = _state.Running.ServedPort(assignment, port);
            candidates.Add(new Target(address, served ?? number), served is null ? readiness : whileServing);
            candidates.Add(new Target(address, served == spare ? number : spare), Readiness.Leaving);
        }
    }

    /// <summary>
    /// Adds routes to an instance's containers. Returns, for each container, the address at which this node reaches it.
    /// </summary>
    private Dictionary<string, Ipv4> AddContainers(Assignment assignment)
    {
        var reachable = new Dictionary<string, Ipv4>(StringComparer.Ordinal);
        foreach (var part in assignment.Spec.Parts.Where(AddressKeys.HasOwnNetwork))
        {
            if (
                _state.AddressOf(AddressKeys.Container(assignment, part.Name)) is not { } address
                || !_nodes.TryGetValue(assignment.Node, out var node)
            )
            {
                continue;
            }

            if (!IsGone(node.Node))
            {
                _live.Add(address);
            }

            if (assignment.Node != _local.Node)
            {
                node.Containers.Add(address);
                reachable[part.Name] = address;
            }
            else if (ContainersOf(assignment.Instance with { Part = part.Name }) is { Length: > 0 } own)
            {
                _elements.UnionWith(Ruleset.DeliveriesOf(address, own));
                reachable[part.Name] = address;
            }
        }

        return reachable;
    }

    /// <summary>Returns the addresses of a part's containers on this node that get new connections.</summary>
    private Ipv4[] ContainersOf(InstanceId part) =>
        _local.Serving.GetValueOrDefault(part) ?? (_local.Containers.TryGetValue(part, out var own) ? [own] : []);

    /// <summary>Returns an assignment together with those of its processes that have other port numbers.</summary>
    internal static IEnumerable<Assignment> WithSpareUsers(Assignment assignment) =>
        [assignment, .. StandIns.For(assignment), .. PartAssignments.For(assignment).Where(process => process.PartCopy > 1)];

    /// <summary>
    /// Returns how ready the instance is for new connections, or null if even its existing connections must be reset.
    /// </summary>
    private Readiness? ReadinessOf(Assignment assignment)
    {
        if (!_nodes.TryGetValue(assignment.Node, out var found))
        {
            return null;
        }

        if (found.Node.IsUnresponsive && _local.Down.Contains(assignment.Node))
        {
            return IsGone(found.Node) ? null : Readiness.Leaving;
        }

        if (_state.Running.IsServing(assignment))
        {
            return found.Node.IsUnresponsive ? Readiness.Unconfirmed : Readiness.Healthy;
        }

        // A restored database accepts connections before its hook has deleted the erased users, or anonymized the data.
        var mayHaveUnfitData =
            (assignment.Spec.Kind == MemberKind.Database && assignment.Spec.Hooks.ContainsKey(HookNames.Delete))
            || CopiedData.IsAnonymizedBy(assignment.Spec);
        return assignment.Wanted && !mayHaveUnfitData && !RoleInfo.AwaitsPromotion(_state.Running, assignment)
            ? Readiness.Unhealthy
            : Readiness.Leaving;
    }

    private bool IsGone(Node node) => node.State == NodeState.Dead && _local.Down.Contains(node.Id);

    /// <summary>
    /// Blocks outside access to the cluster-internal ports on this node. Also forwards traffic from the node's private network
    /// address to the address on which programs listen.
    /// </summary>
    private void AddOwnPorts()
    {
        var assigned = _state.Running.Assignments.On(_local.Node).SelectMany(WithSpareUsers).ToList();
        var closed = assigned.Concat(_local.Departed.SelectMany(WithSpareUsers)).SelectMany(PrivatePorts).SelectMany(KeysOf);
        var open = assigned.SelectMany(PortsOf).Where(item => item.Port.IsPublic).SelectMany(KeysOf);
        _elements.UnionWith(closed.Except(open).Select(key => new TableElement(Ruleset.Closed, key)));
        if (_local.Bind is { } bind)
        {
            // Skip ports that the container engine publishes, because the engine forwards those itself.
            var direct = assigned.Concat(_local.Departed).SelectMany(PortsOf).Where(item => item.Port.Inside is null);
            var published = assigned.SelectMany(PortsOf).Where(item => item.Port.Inside is not null);
            var keys = direct.SelectMany(KeysOf).Except(published.SelectMany(KeysOf));
            _elements.UnionWith(keys.Select(key => new TableElement(Ruleset.Listeners, key, $"{bind}")));
        }
    }

    /// <summary>
    /// Adds forwarding rules for the ports that containers publish. They are a fallback for the container engine's own rules,
    /// which podman does not restore after the firewall is flushed.
    /// </summary>
    private void AddPublishedPorts()
    {
        var elements =
            from assignment in _state.Running.Assignments.On(_local.Node)
            where _state.Running.IsServing(assignment) && assignment.Spec.Cloned is not { IsIsolated: true }
            from item in PortsOf(assignment)
            where item.Port is { Inside: not null, IsLocal: false, Address.Length: 0 }
            from part in assignment.Spec.Parts
            where part.Name == item.Port.Part
            let container = assignment.Instance with
            {
                Part = part.Network.Length > 0 ? part.Network : part.Name,
            }
            from address in ContainersOf(container).Take(1)
            let target = string.Create(CultureInfo.InvariantCulture, $"{address} . {item.Port.Inside}")
            from number in CopyPorts.Served(_state.Running, assignment, item.Port.Name).Append(item.Number)
            from key in KeysOf((item.Port, number))
            select new TableElement(Ruleset.Published, key, target);
        _elements.UnionWith(elements.DistinctBy(element => element.Key));
    }

    private static IEnumerable<string> KeysOf((PortSpec Port, int Number) item) =>
        ServicePorts
            .ProtocolsOf(item.Port)
            .Select(name => string.Create(CultureInfo.InvariantCulture, $"{name} . {item.Number}"));

    /// <summary>
    /// Collects the instances that can serve one service address. New connections go only to the healthiest of them.
    /// </summary>
    private sealed class Candidates(Readiness worst)
    {
        private readonly List<Target> _active = [];
        private readonly List<Target> _allowed = [];
        private Readiness _best = worst;

        public void Add(Target target, Readiness readiness)
        {
            _allowed.Add(target);
            if (readiness < _best)
            {
                _active.Clear();
                _best = readiness;
            }

            if (readiness == _best)
            {
                _active.Add(target);
            }
        }

        public Targets ToTargets() => new([.. _active], [.. _allowed]);
    }
}
