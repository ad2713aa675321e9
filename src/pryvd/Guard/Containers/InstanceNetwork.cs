using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Pryv.Internal.V1;

namespace Pryvd.Guard.Containers;

/// <summary>
/// The network that the containers of an instance share. The container engine chooses the subnet unless the component specifies
/// one. Each container has a fixed address, so that the others can reach it by name across restarts. The names are written into
/// each container's hosts file, so the engine's DNS server is not needed.
/// </summary>
/// <param name="guard">The id of the guard process that owns the network.</param>
internal sealed class InstanceNetwork(Engine engine, string name, string guard)
{
    /// <summary>
    /// The prefix of the bridge interface name of every isolated network. Firewall rules match these networks by this prefix.
    /// </summary>
    public const string IsolatedBridgePrefix = "pryvdc";

    /// <summary>
    /// Number of hash bytes in a bridge interface name. Together with the prefix, the name fits the limit of 15 characters.
    /// </summary>
    private const int BridgeHashBytes = 4;

    private const int MaxAttempts = 5;

    // The word that appears in the error message of both Docker and podman when no subnet is free.
    private const string PoolErrorKeyword = "pool";

    // The subnet that the engine had chosen, of which the network uses only a part.
    private const string BlockLabel = "pryvd.block";

    private const string ProjectLabel = "com.docker.compose.project";

    // Ensures that only one network is created when two containers of an instance start at the same time.
    private static readonly Lock _gate = new();

    // Number of containers that are about to join each network.
    private static readonly Dictionary<string, int> _joining = [];

    /// <summary>
    /// Whether the network belongs to an isolated clone of a component. Such a network has no route to the outside.
    /// </summary>
    public bool IsIsolated { get; init; }

    /// <summary>The name of the bridge interface, or null to let the engine choose it.</summary>
    public string? Bridge { get; init; }

    /// <summary>
    /// Prevents <see cref="Remove"/> from deleting the network until <see cref="EndJoin"/> is called. This is needed because the
    /// container engine considers the network unused until a container runs in it.
    /// </summary>
    public void BeginJoin()
    {
        lock (_gate)
        {
            _joining[name] = _joining.GetValueOrDefault(name) + 1;
        }
    }

    public void EndJoin()
    {
        lock (_gate)
        {
            if (--_joining[name] == 0)
            {
                _joining.Remove(name);
            }
        }
    }

    /// <summary>Creates the network if it does not exist.</summary>
    /// <returns>
    /// The network's name, the address of each of the instance's services (parts) by name, and the address at which the
    /// containers reach programs on the host.
    /// </returns>
    /// <exception cref="GuardException">The engine rejected the request or did not answer.</exception>
    public (string Name, IReadOnlyDictionary<string, string> Parts, string Node) Ensure(GuardNetwork requested, string component)
    {
        lock (_gate)
        {
            var existing = Find();
            if (existing is not null && existing.IsInternal != IsIsolated)
            {
                RemoveOutdated();
                existing = null;
            }

            var found = requested.Range.Length > 0 ? WithRange(requested, component) : existing ?? Create(requested.Mtu);
            var range = RangeOf(found);
            BridgeAddress.Pin(range.Gateway);
            var first = BinaryPrimitives.ReadUInt32BigEndian(IPNetwork.Parse(range.Subnet).BaseAddress.GetAddressBytes()) + 1;
            var free = Enumerable
                .Range(0, requested.Containers.Count + requested.Addresses.Count + 1)
                .Select(step => TextOf(first + (uint)step))
                .Where(address => address != range.Gateway && !requested.Addresses.Values.Contains(address));
            var parts = requested
                .Containers.Where(part => !requested.Addresses.ContainsKey(part))
                .Zip(free)
                .Select(item => KeyValuePair.Create(item.First, item.Second))
                .Concat(requested.Addresses)
                .ToDictionary(StringComparer.Ordinal);

            // Alternate addresses count down from the end of the subnet, so that they stay the same when a part gets copies.
            var last = first - 2 + (uint.MaxValue >> IPNetwork.Parse(range.Subnet).PrefixLength);
            var alternates = Enumerable
                .Range(0, requested.Containers.Count + requested.Addresses.Count + 1)
                .Select(step => TextOf(last - (uint)step))
                .Where(address => address != range.Gateway && !requested.Addresses.Values.Contains(address));
            foreach (var (part, address) in requested.Containers.Zip(alternates))
            {
                parts[part] = requested.Alternates.Contains(part) ? address : parts[part];
            }

            return (found.Name, parts, range.Gateway);
        }
    }

    /// <summary>Removes the network unless a container is about to join it.</summary>
    /// <exception cref="GuardException">The network is in use, or the engine failed.</exception>
    public void Remove()
    {
        lock (_gate)
        {
            if (!_joining.ContainsKey(name) && Find() is not null)
            {
                engine.Delete($"/networks/{name}");
            }
        }
    }

    /// <summary>podman keeps a network until its stopped containers are removed. Those could not start in the next one.</summary>
    private void RemoveOutdated()
    {
        var filters = Uri.EscapeDataString($$"""{"label":["{{ContainerRequests.Label}}={{guard}}"],"network":["{{name}}"]}""");
        foreach (var container in engine.Find($"/containers/json?all=1&filters={filters}")!.Value.EnumerateArray())
        {
            if (container.GetProperty("State").GetString() is "exited" or "created")
            {
                new Container(engine, container.GetProperty("Names")[0].GetString()!.TrimStart('/'), guard).Remove();
            }
        }

        engine.Delete($"/networks/{name}");
    }

    private EngineNetwork? Find()
    {
        if (EngineNetwork.Find(engine, name) is not { } found)
        {
            return null;
        }

        return found.Labels.GetValueOrDefault(ContainerRequests.Label) == guard
            ? found
            : throw new EngineException(
                $"A network named {name} already exists that was not created by this guard. Rename or remove it."
            );
    }

    /// <summary>
    /// Finds or creates the network with the requested subnet, which contains the fixed addresses of the instance's containers.
    /// </summary>
    private EngineNetwork WithRange(GuardNetwork requested, string component)
    {
        if (Find() is { } found)
        {
            if (RangeOf(found).Subnet == requested.Range)
            {
                return found;
            }

            // The network is left over from another version of the component, so delete it. The container engine refuses this
            // while a container of that version still runs.
            RemoveOutdated();
        }

        var first = BinaryPrimitives.ReadUInt32BigEndian(IPNetwork.Parse(requested.Range).BaseAddress.GetAddressBytes()) + 1;
        var gateway = Enumerable
            .Range(0, requested.Addresses.Count + 1)
            .Select(step => TextOf(first + (uint)step))
            .First(address => !requested.Addresses.Values.Contains(address));
        try
        {
            engine.Post("/networks/create", CreateBody(IpamConfig(requested.Range, gateway), requested.Mtu));
            return Find()!;
        }
        catch (EngineException) when (FindOverlapping(requested.Range) is { } other)
        {
            return IsFromComposeProject(component, other, requested.Range)
                ? other
                : throw new EngineException(
                    $"The services have fixed addresses in {requested.Range}, but the unrelated container network "
                        + $"{other.Name} already uses {RangeOf(other).Subnet}. Remove that network if it is unused "
                        + $"('docker network rm {other.Name}'), or change or remove the services' addresses."
                );
        }
    }

    /// <summary>Returns a network whose subnet overlaps this range, or null.</summary>
    private EngineNetwork? FindOverlapping(string range) =>
        EngineNetwork
            .List(engine)
            .Find(network => network.Subnets.Any(subnet => Subnets.Overlap(subnet.Range, IPNetwork.Parse(range))));

    /// <summary>
    /// Whether this network was created by the Docker Compose project that the component replaced, and has no unrelated
    /// containers. Such a network is reused, because two networks cannot have the same subnet. It must not be deleted, because
    /// the project needs it again if the migration to pryvd is undone.
    /// </summary>
    private bool IsFromComposeProject(string project, EngineNetwork network, string range) =>
        network.Labels.GetValueOrDefault(ProjectLabel) == project
        && RangeOf(network).Subnet == range
        && network.ListContainers(engine).All(container => container.StartsWith($"{name}-", StringComparison.Ordinal));

    private static JsonObject IpamConfig(string subnet, string gateway) =>
        new() { ["Config"] = new JsonArray(new JsonObject { ["Subnet"] = subnet, ["Gateway"] = gateway }) };

    /// <summary>
    /// docker allows fixed addresses only in an explicitly specified subnet. So let the engine pick a free subnet, then recreate
    /// the network with a part of that subnet. Later networks take the other parts, because docker has only 30 subnets.
    /// </summary>
    private EngineNetwork Create(int requestedMtu)
    {
        // Each further call would delay a failover. podman gives an isolated network no gateway by itself.
        if (engine.IsPodman() && !IsIsolated)
        {
            CreateAnywhere(requestedMtu);
            return Find()!;
        }

        for (var tries = 1; ; tries++)
        {
            var (block, subnet) = (tries == 1 ? FindFreeSubnet() : null) ?? ReserveBlock();
            var gateway = TextOf(BinaryPrimitives.ReadUInt32BigEndian(subnet.BaseAddress.GetAddressBytes()) + 1);
            try
            {
                engine.Post("/networks/create", CreateBody(IpamConfig($"{subnet}", gateway), requestedMtu, block));
                return Find()!;
            }
            catch (EngineException) when (tries < MaxAttempts)
            {
                // Another network took the subnet in the meantime.
            }
        }
    }

    private (IPNetwork Block, IPNetwork Subnet)? FindFreeSubnet()
    {
        // podman hands out small subnets anyway.
        if (engine.IsPodman())
        {
            return null;
        }

        var networks = EngineNetwork.List(engine);
        var blocks = networks.Select(network => network.Labels.GetValueOrDefault(BlockLabel)).OfType<string>().Distinct();
        return Subnets.FindFree(
            blocks.Select(block => IPNetwork.Parse(block)),
            [.. networks.SelectMany(network => network.Subnets).Select(subnet => subnet.Range)]
        );
    }

    private (IPNetwork Block, IPNetwork Subnet) ReserveBlock()
    {
        CreateAnywhere(requestedMtu: null);
        var block = IPNetwork.Parse(RangeOf(Find()!).Subnet);
        engine.Delete($"/networks/{name}");
        return (block, Subnets.Split(block).First());
    }

    private void CreateAnywhere(int? requestedMtu)
    {
        try
        {
            engine.Post("/networks/create", CreateBody(null, requestedMtu));
        }
        catch (EngineException rejection) when (rejection.Message.Contains(PoolErrorKeyword, StringComparison.Ordinal))
        {
            throw new EngineException(
                $"{rejection.Message.TrimEnd('.', '\n')}. No subnet is left for the containers of the project. Remove "
                    + "unused networks ('docker network prune' or 'podman network prune'), or give the engine more subnets: "
                    + "'default-address-pools' in /etc/docker/daemon.json, 'default_subnet_pools' in containers.conf."
            );
        }
    }

    /// <param name="requestedMtu">Null for a network that no container will join.</param>
    private byte[] CreateBody(JsonObject? range, int? requestedMtu, IPNetwork? block = null)
    {
        var labels = new JsonObject { [ContainerRequests.Label] = guard };
        if (block is not null)
        {
            labels[BlockLabel] = $"{block}";
        }

        var body = new JsonObject
        {
            ["Name"] = name,
            ["CheckDuplicate"] = true,
            ["Driver"] = "bridge",
            ["Labels"] = labels,
        };
        if (range is not null)
        {
            body["IPAM"] = range;
        }

        var bridge = Bridge;
        if (IsIsolated)
        {
            var hash = SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(name));
            bridge = IsolatedBridgePrefix + Convert.ToHexStringLower(hash, 0, BridgeHashBytes);
            body["Internal"] = true;
        }

        var options = new JsonObject();
        if (bridge is not null)
        {
            options["com.docker.network.bridge.name"] = bridge;
        }

        if (requestedMtu is not null && NetworkMtu.Choose(engine, requestedMtu.Value) is { } mtu)
        {
            options[NetworkMtu.Option] = mtu.ToString(CultureInfo.InvariantCulture);
        }

        if (options.Count > 0)
        {
            body["Options"] = options;
        }

        return System.Text.Encoding.UTF8.GetBytes(body.ToJsonString());
    }

    private static (string Subnet, string Gateway) RangeOf(EngineNetwork network)
    {
        var (range, gateway) = network.Subnets[0];
        return (
            $"{range}",
            gateway?.ToString() ?? TextOf(BinaryPrimitives.ReadUInt32BigEndian(range.BaseAddress.GetAddressBytes()) + 1)
        );
    }

    private static string TextOf(uint address)
    {
        var bytes = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, address);
        return $"{new IPAddress(bytes)}";
    }
}
