using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;
using Pryvd.Model.Projects;

namespace Pryvd.Network;

/// <summary>
/// Computes which containers of one node may connect to isolated services, and which may connect nowhere else. The addresses of
/// an isolated service are closed to all containers, and then opened to its peers.
/// </summary>
internal sealed class ServiceIsolation(ClusterState state, LocalNetwork local, IReadOnlyList<LocalInstance> instances)
{
    private readonly HashSet<TableElement> _elements = [];

    public HashSet<TableElement> Build(NetworkMembers members)
    {
        foreach (var instance in instances)
        {
            AddBridges(instance);
        }

        foreach (var spec in state.Running.Components.Values.Select(component => component.Spec))
        {
            foreach (var process in spec.ProcessSpecs)
            {
                AddServer(members.Create(spec, process), spec.Parts.Count > 0 ? process.Name : "");
            }
        }

        return _elements;
    }

    private static IEnumerable<string> KeysOf(PortSpec port, int number) =>
        ServicePorts.ProtocolsOf(port).Select(protocol => string.Create(CultureInfo.InvariantCulture, $"{protocol} . {number}"));

    private void AddBridges(LocalInstance instance)
    {
        if (!instance.Services.Exists(service => service.Process.IsIsolated))
        {
            return;
        }

        var bridges = instance.Bridges.Select(name => $"\"{name}\"").ToList();
        Add(Ruleset.IsolatedBridges, bridges);
        Add(Ruleset.SameBridge, bridges.Select(bridge => $"{bridge} . {bridge}"));
        if (!instance.HasInternal)
        {
            return;
        }

        Add(Ruleset.Bridges, bridges);
        Add(Ruleset.InternalBridges, bridges);
        foreach (var service in instance.Addresses)
        {
            Add(service.Key.IsInternal ? Ruleset.Internal : Ruleset.Outbound, service.Select(address => $"{address}"));
        }
    }

    private void AddServer(NetworkMember server, string part)
    {
        var isIsolated = server.Process.IsIsolated;
        var clients = instances.Where(instance => isIsolated || instance.HasInternal).ToList();
        if (clients.Count == 0 && !isIsolated)
        {
            return;
        }

        var spec = server.Component;
        var containers = state
            .Running.Assignments.ForComponent(spec.Name)
            .Select(item => AddressKeys.Container(item, server.Process.Name));
        var addresses = AddressesOf(containers.Append(AddressKeys.Part(spec.Name, part))).ToList();
        var declared = DeclaredPorts(spec, part);
        var ports = PortsOf(spec, declared).ToList();
        if (isIsolated)
        {
            Add(Ruleset.Guarded, addresses);
            foreach (var port in ports.Where(port => port.IsPrivate))
            {
                Add(Ruleset.GuardedPorts, port.Addresses.Select(address => $"{address} . {port.Key}"));
                Add(Ruleset.GuardedHere, port.IsHere ? [port.Key] : []);
            }

            var open = declared.Values.Where(port =>
                port is { Exposure: not PortExposure.Private, IsLocal: false, Inside: not null }
            );
            Add(
                Ruleset.OpenPorts,
                from port in open
                from key in KeysOf(port, port.Inside!.Value)
                from address in addresses
                select $"{address} . {key}"
            );
        }

        foreach (var client in clients)
        {
            AddPeers(client, server, addresses, ports);
        }
    }

    private void AddPeers(LocalInstance client, NetworkMember server, List<string> addresses, List<ReachablePort> ports)
    {
        var peers = client.Services.Count(service => service.Reaches(server));
        if (peers == 0)
        {
            return;
        }

        var direct =
            from instance in instances
            where instance != client && instance.Id.Component == server.Component.Name
            from service in instance.Addresses
            where service.Key.Process.Name == server.Process.Name
            from address in service
            select $"{address}";
        List<string> hosts = [.. addresses, .. direct];
        var ownAddresses = client.Containers.Select(container => container.Endpoint.Gateway).Append(local.Bind).OfType<Ipv4>();
        var services = (
            from port in ports
            from address in port.IsHere ? port.Addresses.Concat(ownAddresses.Select(own => $"{own}")) : port.Addresses
            select $"{address} . {port.Key}"
        ).ToList();

        // A right of all services is given to their bridge, so that it holds before a new container is known.
        var isForAll = peers == client.Services.Count;
        var sources = client.Bridges.Select(name => $"\"{name}\"");
        if (!isForAll)
        {
            sources =
                from bridge in sources
                from service in client.Addresses
                where service.Key.Reaches(server)
                from address in service
                select $"{bridge} . {address}";
        }

        foreach (var source in sources)
        {
            Add(isForAll ? Ruleset.BridgePeers : Ruleset.Peers, hosts.Select(host => $"{source} . {host}"));
            Add(isForAll ? Ruleset.BridgePeerPorts : Ruleset.PeerPorts, services.Select(service => $"{source} . {service}"));
        }
    }

    /// <summary>Returns a service's ports by name. Only the project's own spec says which of them are private.</summary>
    private Dictionary<string, PortSpec> DeclaredPorts(ComponentSpec spec, string part)
    {
        var project = state.Running.Components.GetValueOrDefault(spec.ProjectName)?.Spec.WithAllParts() ?? spec;
        return project.Ports.Where(port => port.Part == part).ToDictionary(port => port.Name);
    }

    /// <summary>Returns the declared ports at the addresses of the component and of its nodes.</summary>
    private IEnumerable<ReachablePort> PortsOf(ComponentSpec spec, Dictionary<string, PortSpec> declared)
    {
        var assignments = state.Running.Assignments.ForComponent(spec.Name).ToList();
        var instanceKeys = assignments.Select(assignment => AddressKeys.Instance(assignment.Instance));
        var stable = Describe(
            ServicePorts.For(spec),
            [AddressKeys.Component(spec.Name), AddressKeys.Followers(spec.Name), .. instanceKeys],
            isHere: false
        );
        return stable.Concat(
            assignments.SelectMany(assignment =>
                Describe(
                    NetworkPlanner.WithSpareUsers(assignment).SelectMany(NetworkPlanner.PortsOf),
                    [AddressKeys.Node(assignment.Node)],
                    assignment.Node == local.Node
                )
            )
        );

        IEnumerable<ReachablePort> Describe(IEnumerable<(PortSpec Port, int Number)> ports, string[] addressKeys, bool isHere) =>
            from item in ports
            where declared.ContainsKey(item.Port.Name)
            from key in KeysOf(item.Port, item.Number)
            let isPrivate = declared[item.Port.Name].Exposure == PortExposure.Private
            select new ReachablePort([.. AddressesOf(addressKeys)], key, isPrivate, isHere);
    }

    private IEnumerable<string> AddressesOf(IEnumerable<string> keys) =>
        keys.Select(state.AddressOf).OfType<Ipv4>().Select(address => $"{address}");

    private void Add(string set, IEnumerable<string> keys) => _elements.UnionWith(keys.Select(key => new TableElement(set, key)));

    /// <param name="Key">The protocol and the number.</param>
    /// <param name="IsHere">Whether the port is also open on the other addresses of this node.</param>
    private sealed record ReachablePort(List<string> Addresses, string Key, bool IsPrivate, bool IsHere);
}
