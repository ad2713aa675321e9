using System.Net;
using System.Net.Sockets;
using Pryvd.Hosting;

namespace Pryvd.Peers.Addresses;

/// <summary>
/// Caches DNS lookups of the peers' host names. The cache is used only to determine this node's own address, which is done every
/// second. Connections to peers resolve the name each time.
/// </summary>
/// <param name="prefersIpv4">Whether a name's IPv4 address comes first, because the peer port listens on no other.</param>
internal sealed class PeerDnsCache(TimeProvider clock, bool prefersIpv4 = false)
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    private Dictionary<string, (long At, IPAddress? Address)> _cache = [];

    /// <param name="peers">The host:port of each peer.</param>
    /// <returns>One address per host, or null if its name does not resolve.</returns>
    public async Task<IReadOnlyList<IPAddress?>> ResolveAsync(IReadOnlyCollection<string> peers)
    {
        var fresh = new Dictionary<string, (long At, IPAddress? Address)>();
        foreach (var host in peers.Select(peer => HostAndPort.Parse(peer, DaemonOptions.DefaultPeerPort)?.Host ?? ""))
        {
            fresh[host] =
                _cache.TryGetValue(host, out var cached) && clock.GetElapsedTime(cached.At) < Ttl
                    ? cached
                    : (clock.GetTimestamp(), await ResolveAsync(host));
        }

        _cache = fresh;
        return [.. fresh.Values.Select(item => item.Address)];
    }

    private async Task<IPAddress?> ResolveAsync(string host)
    {
        if (IPAddress.TryParse(host, out var literal))
        {
            return literal;
        }

        try
        {
            // Prefer an address that is not loopback. Debian's /etc/hosts maps the machine's own name to 127.0.1.1, which is
            // listed before the real address.
            return (await Dns.GetHostAddressesAsync(host))
                .OrderBy(IPAddress.IsLoopback)
                .ThenBy(address => prefersIpv4 && address.AddressFamily != AddressFamily.InterNetwork)
                .FirstOrDefault();
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return null;
        }
    }
}
