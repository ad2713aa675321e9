using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Sets up the node's WireGuard interface and its peers. Also sets up the veth pair through which the node reaches its own
/// instances.
/// </summary>
internal sealed class Tunnel(NetworkTools tools)
{
    private const string UserspaceProgram = "wireguard-go";
    private const string TunDevice = "/dev/net/tun";
    private const string RoutesPath = "/proc/net/route";

    /// <summary>
    /// The MAC address of both ends of the veth pair through which the node reaches its own instances. ARP is disabled on the
    /// pair. Because both ends have the same address, each end still accepts the other's frames.
    /// </summary>
    private const string MirrorMac = "02:70:72:79:76:64";

    /// <summary>Routers forget an idle UDP flow after as little as 20 s.</summary>
    private const string KeepAliveSeconds = "10";

    private const int PeersPerCommand = 100;
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan HandshakeProbeTimeout = TimeSpan.FromMilliseconds(20);

    /// <summary>The WireGuard interface's current peers, by public key.</summary>
    private readonly Dictionary<string, (WireGuardPeer Peer, IPAddress? Address)> _peers = new(StringComparer.Ordinal);

    private volatile int _mtu;

    public TunnelKey Key { get; } = new(tools);

    /// <summary>The network's MTU, or less if the route to a peer carries less.</summary>
    public int Mtu => _mtu;

    /// <summary>Whether the interfaces are up and have their routes.</summary>
    public static bool IsUp()
    {
        var routes = File.ReadAllText(RoutesPath);
        return routes.Contains($"\n{Ruleset.Tunnel}\t", StringComparison.Ordinal)
            && routes.Contains($"\n{Ruleset.MirrorA}\t", StringComparison.Ordinal);
    }

    public static List<string> InterfaceNames() =>
        [.. File.ReadLines("/proc/net/dev").Skip(2).Select(line => line[..line.IndexOf(':', StringComparison.Ordinal)].Trim())];

    /// <summary>Returns the reason why a WireGuard interface cannot be created on this machine, or null if it can.</summary>
    public async Task<string?> FindObstacleAsync(CancellationToken cancel)
    {
        var isWireGuard = (await tools.TryAsync(["wg", "show", Ruleset.Tunnel, "listen-port"], cancel)).Error is null;
        if (!isWireGuard && InterfaceNames().Contains(Ruleset.Tunnel))
        {
            return $"another program uses the interface name {Ruleset.Tunnel}; rename that interface "
                + "(pryvd-names.service may have created it for DNS)";
        }

        const string trial = "pryvd9";
        var (_, error) = await tools.TryAsync(
            ["ip", "-batch", "-"],
            cancel,
            $"link add {trial} type wireguard\nlink del {trial}\n"
        );
        return error is null ? null : await FindUserspaceObstacleAsync(error, cancel);
    }

    /// <summary>Creates and configures the interfaces. Existing ones are kept, so that their traffic continues.</summary>
    public async Task SetUpAsync(NetworkPlan plan, CancellationToken cancel)
    {
        var existing = InterfaceNames();
        if (!existing.Contains(Ruleset.Tunnel))
        {
            await CreateAsync(cancel);
        }

        await Key.LoadAsync(cancel);
        await SetKeyAsync(plan, cancel);

        var mirror = $"link add {Ruleset.MirrorA} address {MirrorMac} type veth peer name {Ruleset.MirrorB} address {MirrorMac}";
        var script = $"""
            {(existing.Contains(Ruleset.MirrorA) ? "" : mirror)}
            link set {Ruleset.MirrorA} arp off up
            link set {Ruleset.MirrorB} arp off up
            address replace {plan.Address}/{PrivateNetwork.PrefixBits} dev {Ruleset.Tunnel}
            link set {Ruleset.Tunnel} up
            route replace {plan.Network.Range} dev {Ruleset.Tunnel} proto kernel scope link src {plan.Address}
            {RouteToMirror($"{plan.Network.Mirror}", plan)}

            """;
        await tools.RunAsync(["ip", "-batch", "-"], cancel, script);

        // Remember the interface's existing peers with empty settings. The next update then sees each peer as changed, and
        // rewrites or removes it.
        _peers.Clear();
        _mtu = 0;
        foreach (var peer in Lines(await tools.RunAsync(["wg", "show", Ruleset.Tunnel, "peers"], cancel)))
        {
            _peers[peer] = (new WireGuardPeer("", ""), null);
        }
    }

    /// <summary>
    /// Whether the interface already exists with a different address, left over from a previous address range or cluster.
    /// </summary>
    public async Task<bool> HasOtherAddressAsync(Ipv4 address, CancellationToken cancel)
    {
        var (output, _) = await tools.TryAsync(["ip", "-4", "-o", "address", "show", "dev", Ruleset.Tunnel], cancel);
        return Lines(output).Any(line => !line.Contains($" {address}/", StringComparison.Ordinal));
    }

    /// <summary>
    /// Routes the given container addresses to the veth pair that leads to this node's own instances. Routes for all other
    /// container addresses are removed.
    /// </summary>
    public async Task UpdateRoutesAsync(NetworkPlan plan, IEnumerable<string> containers, CancellationToken cancel)
    {
        // The kernel prints each address as a number in the machine's byte order.
        var routed = (await File.ReadAllLinesAsync(RoutesPath, cancel))
            .Select(line => line.Split('\t'))
            .Where(fields => fields[0] == Ruleset.MirrorA)
            .Select(fields => $"{new IPAddress(uint.Parse(fields[1], NumberStyles.HexNumber, CultureInfo.InvariantCulture))}")
            .ToList();
        var wanted = containers.Append($"{plan.Network.Mirror}").ToList();
        var added = wanted.Except(routed).Select(address => RouteToMirror(address, plan));
        var script = string.Join('\n', added.Concat(routed.Except(wanted).Select(address => $"route delete {address}")));
        if (script.Length > 0)
        {
            await tools.RunAsync(["ip", "-batch", "-"], cancel, script + "\n");
        }
    }

    /// <summary>Adds, changes and removes peers, and replaces this node's key when its record requires that.</summary>
    /// <param name="resolvesAgain">Whether to look up the host names of unchanged peers, too.</param>
    public async Task UpdatePeersAsync(NetworkPlan plan, Node self, bool resolvesAgain, CancellationToken cancel)
    {
        var hasNewKey = await Key.FollowAsync(self, cancel);
        if (hasNewKey)
        {
            await SetKeyAsync(plan, cancel);
        }

        var removed = _peers.Keys.Where(key => !plan.Peers.ContainsKey(key)).ToList();
        var rekeyed = plan.Peers.Where(item => hasNewKey || (removed.Count > 0 && !_peers.ContainsKey(item.Key))).ToList();
        var changes = new List<string[]>();
        removed.ForEach(key => _peers.Remove(key));
        var due = plan.Peers.Where(item => resolvesAgain || _peers.GetValueOrDefault(item.Key).Peer != item.Value).ToList();
        var addresses = await Task.WhenAll(due.Select(item => ResolveAsync(item.Value.Host, cancel)));
        foreach (var ((key, peer), address) in due.Zip(addresses))
        {
            var old = _peers.GetValueOrDefault(key);

            // An unchanged endpoint is not written again, because WireGuard may have learned a newer one from the peer itself.
            string[] endpoint =
                address is null || peer.IsAwaited || (address.Equals(old.Address) && !old.Peer.IsAwaited)
                    ? []
                    : ["endpoint", $"{new IPEndPoint(address, plan.Network.Port)}"];
            if (old.Peer != peer || endpoint.Length > 0)
            {
                var keepAlive = peer.IsKeptAlive ? KeepAliveSeconds : "off";
                changes.Add(["peer", key, .. endpoint, "persistent-keepalive", keepAlive, "allowed-ips", peer.Addresses]);
                _peers[key] = (peer, address ?? old.Address);
            }
        }

        if (changes.Count > 0 || resolvesAgain || _mtu == 0)
        {
            await UpdateMtuAsync(plan.Network, cancel);
        }

        // Peers are removed last, because a connection fails at once if its address belongs to no peer.
        changes.AddRange(removed.Select(key => (string[])["peer", key, "remove"]));
        foreach (var chunk in changes.Chunk(PeersPerCommand))
        {
            await tools.RunAsync(["wg", "set", Ruleset.Tunnel, .. chunk.SelectMany(arguments => arguments)], cancel);
        }

        // The side that switched keys first has sent its handshake in vain, and would repeat it only after five seconds. A packet
        // from this side starts a handshake now.
        var probed = rekeyed.Select(item => Ipv4.Parse(item.Value.Addresses.Split(',')[0])!.Value);
        await Task.WhenAll(probed.Select(address => LinkProbe.RoundTripAsync(address, HandshakeProbeTimeout, cancel)));
    }

    /// <summary>
    /// Returns the time of the last WireGuard handshake with each peer, by public key. Peers without a handshake are omitted.
    /// </summary>
    public async Task<Dictionary<string, DateTimeOffset>> ReadHandshakesAsync(CancellationToken cancel)
    {
        var (output, _) = await tools.TryAsync(["wg", "show", Ruleset.Tunnel, "latest-handshakes"], cancel);
        return Lines(output)
            .Select(line => line.Split('\t'))
            .Where(fields => fields is [_, not "0"])
            .ToDictionary(
                fields => fields[0],
                fields => DateTimeOffset.FromUnixTimeSeconds(long.Parse(fields[1], CultureInfo.InvariantCulture))
            );
    }

    /// <summary>Deletes the interfaces. wireguard-go exits when its interface is gone.</summary>
    public async Task RemoveAsync(CancellationToken cancel)
    {
        foreach (var name in InterfaceNames().Intersect([Ruleset.Tunnel, Ruleset.MirrorA]))
        {
            await tools.RunAsync(["ip", "link", "delete", name], cancel);
        }
    }

    /// <summary>Returns null if a host name cannot be resolved at the moment.</summary>
    public static async Task<IPAddress?> ResolveAsync(string host, CancellationToken cancel)
    {
        try
        {
            return IPAddress.TryParse(host, out var address)
                ? address
                : (await Dns.GetHostAddressesAsync(host, cancel).WaitAsync(LookupTimeout, cancel))
                    .OrderBy(found => found.AddressFamily)
                    .ThenBy(found => found.ToString(), StringComparer.Ordinal)
                    .FirstOrDefault();
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Returns the size of the largest packet that the tunnel can send to an address in one piece, or null without a route.</summary>
    private static int? FindMtuTo(IPAddress address, int port)
    {
        // The values are IP_MTU and IPV6_MTU, and the sizes of the headers of IP, UDP and WireGuard.
        var (level, option, overhead) =
            address.AddressFamily == AddressFamily.InterNetwork ? (ProtocolType.IP, 14, 60) : (ProtocolType.IPv6, 24, 80);
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(address, port);
            Span<byte> value = stackalloc byte[sizeof(int)];
            socket.GetRawSocketOption((int)level, option, value);
            return BitConverter.ToInt32(value) - overhead;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private async Task UpdateMtuAsync(PrivateNetwork network, CancellationToken cancel)
    {
        var routes = _peers.Values.Select(peer => peer.Address is { } address ? FindMtuTo(address, network.Port) : null);
        var mtu = Math.Clamp(routes.Min() ?? network.Mtu, PrivateNetwork.MinMtu, network.Mtu);
        if (mtu != _mtu)
        {
            await tools.RunAsync(
                ["ip", "link", "set", Ruleset.Tunnel, "mtu", mtu.ToString(CultureInfo.InvariantCulture)],
                cancel
            );
            _mtu = mtu;
        }
    }

    private async Task SetKeyAsync(NetworkPlan plan, CancellationToken cancel)
    {
        // The private key is passed on standard input, because some distributions allow wg to read files only from its own
        // configuration folder.
        var port = plan.Network.Port.ToString(CultureInfo.InvariantCulture);
        var key = await Key.ReadPrivateAsync(cancel);
        await tools.RunAsync(["wg", "set", Ruleset.Tunnel, "private-key", "/dev/stdin", "listen-port", port], cancel, key);
    }

    private async Task CreateAsync(CancellationToken cancel)
    {
        var (_, error) = await tools.TryAsync(["ip", "link", "add", Ruleset.Tunnel, "type", "wireguard"], cancel);
        if (error is null)
        {
            return;
        }

        if (await FindUserspaceObstacleAsync(error, cancel) is { } obstacle)
        {
            throw new NetworkException(obstacle);
        }

        // Starts wireguard-go detached, because it must outlive this command and the guard process. setsid creates a new Unix
        // session. env -i removes the environment variable by which the guard would recognize wireguard-go as part of this
        // command.
        string[] command = ["setsid", "--wait", "env", "-i", NetworkTools.Find(UserspaceProgram)!, Ruleset.Tunnel];
        if (await tools.TryAsync(command, cancel) is (var log, { } failure))
        {
            // Its errors begin with a banner. The cause is in its log, after the level, the interface, the date and the time.
            const int logFields = 5;
            throw new NetworkException(
                $"{UserspaceProgram} failed: {Lines(log).LastOrDefault()?.Split(' ', logFields)[^1] ?? failure}"
            );
        }
    }

    /// <summary>Returns why wireguard-go cannot stand in for the kernel, or null. The daemon's sandbox hides the devices.</summary>
    private async Task<string?> FindUserspaceObstacleAsync(string kernelError, CancellationToken cancel)
    {
        var cause = $"the kernel cannot create a WireGuard interface ({kernelError.TrimEnd('.')})";
        if (NetworkTools.Find(UserspaceProgram) is null)
        {
            return $"{cause}; install the package {UserspaceProgram}";
        }

        return (await tools.TryAsync(["test", "-c", TunDevice], cancel)).Error is null
            ? null
            : $"{cause}, and {UserspaceProgram} needs {TunDevice}; load the module wireguard or tun, or have the machine's host provide that device";
    }

    private static string RouteToMirror(string address, NetworkPlan plan) =>
        $"route replace {address} src {plan.Address} nexthop dev {Ruleset.MirrorA} nexthop dev {Ruleset.MirrorB}";

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
