using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>Computes where connections to the parts of one instance must go, given which of its containers serve.</summary>
internal sealed class InstanceForwarding(ClusterState state, IReadOnlyList<ServiceContainer> containers)
{
    /// <summary>The network address, the gateway, the broadcast address and the container of the 'release' hook.</summary>
    private const int ReservedAddresses = 4;

    private readonly ILookup<string, ServiceContainer> _byPart = containers
        .Where(container => container.Assignment is { IsAuxiliary: false } or { IsStandIn: true })
        .ToLookup(container => container.Assignment.Service, StringComparer.Ordinal);

    public Assignment Assignment => containers[0].Assignment.Parent!;

    public IReadOnlyList<ServiceContainer> Containers => containers;

    /// <summary>Whether the subnet has room for alternate addresses, and the rules take effect in all containers.</summary>
    public bool SupportsAlternates =>
        UsesNodeKernel
        && (2 * Assignment.Spec.PartProcesses.Count()) + ReservedAddresses <= uint.MaxValue >> containers[0].Endpoint.PrefixBits;

    /// <summary>The containers in the alternate slot that must receive the connections to their regular ports.</summary>
    public IEnumerable<ServiceContainer> PortTargets =>
        _byPart
            .SelectMany(part => Active([.. part.Where(container => container.Assignment.PartCopy == 1)]))
            .Where(container => container.Process.IsAlternate);

    /// <summary>For each part that can have several containers, the addresses of those that get new connections.</summary>
    public IEnumerable<KeyValuePair<InstanceId, Ipv4[]>> Targets =>
        from part in Assignment.Spec.Parts
        let targets = TargetsOf(part)
        where HasSeveralContainers(part) && targets.Length > 0
        select KeyValuePair.Create(Assignment.Instance with { Part = part.Name }, targets);

    /// <summary>The node's rules do not apply to a container with its own network stack.</summary>
    private bool UsesNodeKernel => Assignment.Spec.Parts.All(part => ContainerSettings.UseNodeKernel(part.Container));

    public static bool HasSeveralContainers(PartSpec part) => part is { StartsFirst: true } or { Count: > 1 } or { Nodes: > 1 };

    /// <summary>Returns the rules and the hosts entries with which one container reaches the other parts.</summary>
    public ClientForwarding For(ServiceContainer client)
    {
        var redirects = new List<Redirect>();
        var hosts = new List<(Ipv4, string)>();
        var isNeeded = false;
        foreach (var part in Assignment.Spec.Parts.Where(_ => UsesNodeKernel))
        {
            // A missing name was added later, or overridden by 'extra_hosts'.
            var names = ServiceNames.All(part).Where(client.Endpoint.Hosts.Contains).ToList();
            var known = names.SelectMany(name => client.Endpoint.Hosts[name]).Distinct().ToList();
            if (known.Count == 0 || !AddressKeys.HasOwnNetwork(part))
            {
                continue;
            }

            if (part.Count > 1)
            {
                isNeeded = true;
                hosts.AddRange(
                    from name in names
                    from target in TargetsOf(part)
                    select (target, ServiceNames.TasksPrefix + name)
                );
            }

            if (_byPart[part.Name].Contains(client))
            {
                continue;
            }

            // The balanced address keeps its rule when only one container is left, because a program may remember it.
            var balanced = ServiceNames.BalancedAddress(known[0]);
            var targets = SpreadAddress(part) is { } spread ? [spread] : TargetsOf(part);
            var stale = targets.Length == 0 ? [] : StaleAddresses(part, known).Except(targets).ToList();
            isNeeded |= stale.Count > 0;
            redirects.AddRange(stale.Select(address => new Redirect(address, targets)));
            redirects.Add(new Redirect(balanced, targets.Length > 0 ? targets : [known[0]]));
            hosts.AddRange(names.Select(name => (part.Count > 1 ? balanced : known[0], name)));
        }

        return new ClientForwarding(redirects, hosts, isNeeded);
    }

    /// <summary>While no container serves, connections go to the regular ones, as they would under compose.</summary>
    private static List<ServiceContainer> Active(List<ServiceContainer> all) =>
        all.Exists(container => container.Process.Serves)
            ? all.FindAll(container => container.Process.Serves)
            : all.FindAll(container => !container.Assignment.IsStandIn);

    private Ipv4[] TargetsOf(PartSpec part) => [.. Active([.. _byPart[part.Name]]).Select(container => container.Address)];

    /// <summary>Returns the address in the private network that leads to the part's containers on all nodes.</summary>
    private Ipv4? SpreadAddress(PartSpec part) =>
        part.Nodes > 1 && Assignment.Spec.Cloned is null
            ? state.AddressOf(AddressKeys.Part(Assignment.Spec.Name, part.Name))
            : null;

    /// <summary>
    /// Returns the addresses that stand for the part instead of for one container. An ordinary copy stays reachable at its
    /// address while it starts, because it may have announced that address to another part.
    /// </summary>
    private IEnumerable<Ipv4> StaleAddresses(PartSpec part, List<Ipv4> known)
    {
        var replaceable = part is { StartsFirst: true } or { Nodes: > 1 } ? _byPart[part.Name].ToList() : [];
        var fromDns = part.Count > 1 ? replaceable.Select(container => container.Address) : [];
        return known.Union(fromDns).Except(containers.Except(replaceable).Select(container => container.Address));
    }
}

/// <param name="IsNeeded">False if the container reaches every part with the hosts entries that it started with.</param>
internal sealed record ClientForwarding(
    IReadOnlyList<Redirect> Redirects,
    IReadOnlyList<(Ipv4 Address, string Name)> Hosts,
    bool IsNeeded
)
{
    /// <summary>Returns the addresses that lead elsewhere than before.</summary>
    public List<Ipv4> RedirectedSince(ClientForwarding? earlier)
    {
        var pairs = Pairs().ToHashSet();
        pairs.SymmetricExceptWith(earlier?.Pairs() ?? []);
        return [.. pairs.Select(pair => pair.Address).Distinct()];
    }

    private IEnumerable<(Ipv4 Address, Ipv4 Target)> Pairs() =>
        Redirects.SelectMany(redirect => redirect.Targets.Select(target => (redirect.Address, target)));
}

/// <summary>New connections to an address go to the targets in turn.</summary>
internal sealed record Redirect(Ipv4 Address, Ipv4[] Targets);
