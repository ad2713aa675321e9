using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A running container of this node that has an address of its own.</summary>
/// <param name="Bridge">The name of the interface of its instance's network.</param>
/// <param name="OneOff">The service of a one-off container, which the project need not have. Null for other containers.</param>
internal sealed record LocalContainer(InstanceId Instance, ContainerEndpoint Endpoint, string Bridge, ProcessSpec? OneOff);

/// <summary>The containers of one instance on this node, and the services that they belong to.</summary>
internal sealed class LocalInstance
{
    private readonly Dictionary<Ipv4, NetworkMember> _addresses = [];

    private LocalInstance(ClusterState state, NetworkMembers members, Assignment assignment, List<LocalContainer> containers)
    {
        (Id, Containers) = (assignment.Instance, containers);

        // The newest spec applies at once. A service that it has dropped keeps its networks while it still runs.
        var spec = state.Running.Components.GetValueOrDefault(Id.Component)?.Spec ?? assignment.Spec;
        var services = members.ClientsIn(spec).Concat(members.ClientsIn(assignment.Spec)).DistinctBy(item => item.Process.Name);
        Services = [.. services];
        var byName = NamesIn(spec)
            .Concat(NamesIn(assignment.Spec))
            .Join(Services, item => item.Service, member => member.Process.Name, (item, member) => (item.Name, Member: member))
            .DistinctBy(item => item.Name)
            .ToDictionary(item => item.Name, item => item.Member);
        foreach (var container in containers)
        {
            if (container.OneOff is { } service)
            {
                Services.Add(members.Create(spec, service));
                _addresses[container.Endpoint.Address] = Services[^1];
            }
            else if (byName.TryGetValue(StandIns.OwnerOf(container.Instance.Part), out var member))
            {
                _addresses[container.Endpoint.Address] = member;
            }
        }

        AddExpected(assignment.Spec, byName);
        var named = NamespaceBridge.NameOf(Id, HasInternal);
        Bridges = [.. containers.Select(container => container.Bridge).Append(named).OfType<string>().Distinct()];
    }

    public InstanceId Id { get; }

    public IReadOnlyList<LocalContainer> Containers { get; }

    /// <summary>All services that can have a container here.</summary>
    public List<NetworkMember> Services { get; }

    /// <summary>The service at each known address of the instance's network.</summary>
    public ILookup<NetworkMember, Ipv4> Addresses =>
        field ??= _addresses
            .OrderBy(item => item.Key.Value)
            .ToLookup<KeyValuePair<Ipv4, NetworkMember>, NetworkMember, Ipv4>(
                item => item.Value,
                item => item.Key,
                ReferenceEqualityComparer.Instance
            );

    /// <summary>The name that the instance's bridge has, and the name that a new one would get.</summary>
    public IReadOnlyList<string> Bridges { get; }

    public bool HasInternal => Services.Exists(service => service.IsInternal);

    /// <summary>Whether two of the services share no network.</summary>
    public bool IsSplit => Services.Exists(one => !Services.TrueForAll(one.SharesNetworkWith));

    public static List<LocalInstance> ListOn(ClusterState state, NetworkMembers members, LocalNetwork local)
    {
        var containers = local.Attached.ToLookup(container => container.Instance.Parent);
        return
        [
            .. state
                .Running.Assignments.On(local.Node)
                .Concat(local.Departed)
                .DistinctBy(assignment => assignment.Instance)
                .Select(assignment => new LocalInstance(state, members, assignment, [.. containers[assignment.Instance]]))
                .Where(instance => instance.Services.Count > 0),
        ];
    }

    /// <summary>Returns the names of an instance's containers, each with its service.</summary>
    private static IEnumerable<(string Name, string Service)> NamesIn(ComponentSpec spec)
    {
        var names = spec.PartProcesses.Select(process => (process.Name, process.Part.Name));
        return spec.Hooks.TryGetValue(HookNames.Release, out var hook) ? names.Append((HookNames.Release, hook.Part)) : names;
    }

    /// <summary>
    /// Takes the addresses of containers that do not run yet from the hosts file of one that does, so that their first packets
    /// are not lost. A file that lacks a container is from a version with other addresses.
    /// </summary>
    private void AddExpected(ComponentSpec spec, Dictionary<string, NetworkMember> byName)
    {
        var names = spec
            .PartProcesses.Where(process => AddressKeys.HasOwnNetwork(process.Part))
            .Select(item => item.Name)
            .ToList();
        var hosts = Containers
            .Select(container => container.Endpoint.Hosts)
            .FirstOrDefault(all => names.TrueForAll(all.Contains));
        foreach (var name in names)
        {
            foreach (var address in hosts?[name] ?? [])
            {
                _addresses.TryAdd(address, byName[name]);
            }
        }
    }
}
