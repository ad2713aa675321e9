using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Network;

/// <summary>
/// Computes where the containers of one node may connect. A container outside the default namespace gets a list of permitted
/// destinations. All other containers share a list of forbidden ones.
/// </summary>
internal sealed class NamespaceIsolation
{
    private readonly ClusterState _state;
    private readonly NodeId _node;

    /// <summary>The quoted names of this node's bridges, by namespace.</summary>
    private readonly ILookup<string, string> _bridges;

    private readonly HashSet<TableElement> _elements = [];

    private NamespaceIsolation(ClusterState state, LocalNetwork local)
    {
        (_state, _node) = (state, local.Node);
        _bridges = state
            .Running.Assignments.On(local.Node)
            .Concat(local.Departed)
            .Select(assignment => assignment.Instance)
            .Where(instance => NamespaceName.IsQualified(instance.Component))
            .ToLookup(
                instance => NamespaceName.OfComponent(instance.Component),
                instance => $"\"{NamespaceBridge.NameOf(instance)}\""
            );
    }

    public static IEnumerable<TableElement> ElementsOf(ClusterState state, LocalNetwork local) =>
        new NamespaceIsolation(state, local).Build();

    /// <summary>Whether the containers of a namespace may connect to a process of a component.</summary>
    public static bool Allows(ComponentSpec component, ProcessSpec process, string client) =>
        NamespaceName.OfComponent(component.Name) == client
        || process.AllowFrom.Any(pattern => NamespaceName.Matches(pattern, client));

    private static IEnumerable<string> KeysOf(IEnumerable<(PortSpec Port, int Number)> ports, string part) =>
        from item in ports
        where item.Port.Part == part
        from protocol in ServicePorts.ProtocolsOf(item.Port)
        select string.Create(CultureInfo.InvariantCulture, $"{protocol} . {item.Number}");

    private HashSet<TableElement> Build()
    {
        foreach (var bridge in _bridges.SelectMany(names => names))
        {
            _elements.Add(new TableElement(Ruleset.SameBridge, $"{bridge} . {bridge}"));
        }

        if (_bridges.Count > 0)
        {
            var hosts = _state.Nodes.Active.Select(node => Ipv4.Parse(node.Host)).OfType<Ipv4>();
            _elements.UnionWith(hosts.Select(host => new TableElement(Ruleset.NodeHosts, $"{host}")));
        }

        foreach (var component in _state.Running.Components.Values)
        {
            var spec = component.Spec.WithAllParts();
            foreach (var process in spec.ProcessSpecs)
            {
                AddServer(spec, process);
            }
        }

        return _elements;
    }

    private void AddServer(ComponentSpec spec, ProcessSpec process)
    {
        var clients = _bridges.Where(space => Allows(spec, process, space.Key)).SelectMany(names => names).ToList();
        var isForbidden = !Allows(spec, process, NamespaceName.Default);
        if (clients.Count == 0 && !isForbidden)
        {
            return;
        }

        var part = spec.Parts.Count > 0 ? process.Name : "";
        var assignments = _state.Running.Assignments.ForComponent(spec.Name).ToList();
        var containers = assignments.Select(assignment => AddressKeys.Container(assignment, part));
        foreach (var address in AddressesOf(containers.Append(AddressKeys.Part(spec.Name, part))))
        {
            Add(Ruleset.Permitted, Ruleset.Forbidden, $"{address}");
        }

        var instances = assignments.Select(assignment => AddressKeys.Instance(assignment.Instance));
        AddPorts([AddressKeys.Component(spec.Name), AddressKeys.Followers(spec.Name), .. instances], ServicePorts.For(spec));
        foreach (var assignment in assignments)
        {
            var ports = NetworkPlanner.WithSpareUsers(assignment).SelectMany(NetworkPlanner.PortsOf).ToList();
            AddPorts([AddressKeys.Node(assignment.Node)], ports);
            if (isForbidden && assignment.Node == _node)
            {
                _elements.UnionWith(KeysOf(ports, part).Select(key => new TableElement(Ruleset.ForbiddenHere, key)));
            }
        }

        void AddPorts(string[] addressKeys, IEnumerable<(PortSpec, int)> ports)
        {
            foreach (
                var key in AddressesOf(addressKeys)
                    .SelectMany(address => KeysOf(ports, part).Select(port => $"{address} . {port}"))
            )
            {
                Add(Ruleset.PermittedPorts, Ruleset.ForbiddenPorts, key);
            }
        }

        void Add(string permitted, string forbidden, string destination)
        {
            _elements.UnionWith(clients.Select(bridge => new TableElement(permitted, $"{bridge} . {destination}")));
            if (isForbidden)
            {
                _elements.Add(new TableElement(forbidden, destination));
            }
        }
    }

    private IEnumerable<Ipv4> AddressesOf(IEnumerable<string> keys) => keys.Select(_state.AddressOf).OfType<Ipv4>();
}
