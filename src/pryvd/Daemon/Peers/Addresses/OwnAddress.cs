using System.Net;
using System.Net.Sockets;
using Pryvd.Hosting;

namespace Pryvd.Peers.Addresses;

/// <summary>
/// Determines the address at which peers reach this node. Uses the configured address, else the peer port's bind address, else
/// the local address of the route to the peers. The last one can change while the daemon runs.
/// </summary>
public sealed class OwnAddress(DaemonOptions options, TimeProvider clock)
{
    /// <summary>Maximum number of peers whose routes are checked to determine this node's address.</summary>
    private const int MaxPeersChecked = 8;

    /// <summary>
    /// How often a node without peers lists its local addresses. Listing takes milliseconds, so it is not done at every check.
    /// The addresses are also listed when the current address disappears.
    /// </summary>
    private static readonly TimeSpan ListInterval = TimeSpan.FromSeconds(10);

    private readonly PeerDnsCache _names = new(clock, options.Listen.AddressFamily == AddressFamily.InterNetwork);
    private readonly PeerDnsCache _ownNames = new(clock, options.Listen.AddressFamily == AddressFamily.InterNetwork);
    private volatile IPAddress? _found;
    private long _listedAt;

    /// <summary>The host:port at which peers reach this node.</summary>
    public string Current => AdvertisedFor(Local);

    /// <summary>
    /// The local IP address at which peers reach services on this machine. The configured address is ignored if it is not
    /// assigned to this machine (as behind NAT) or resolves to loopback.
    /// </summary>
    public IPAddress Local => IsBound ? options.Listen.Address : _found ??= AddressSelector.Select(null, [], ListAddresses);

    private bool IsBound => !options.Listen.Address.Equals(IPAddress.Any) && !options.Listen.Address.Equals(IPAddress.IPv6Any);

    /// <summary>
    /// Returns the host:port to advertise on a connection from <paramref name="source"/>. A machine in two networks advertises a
    /// different address in each network.
    /// </summary>
    public string AdvertisedFor(IPAddress source) =>
        options.Advertise?.ToString()
        ?? new IPEndPoint(IsBound || !IsServed(source) ? Local : source, options.Listen.Port).ToString();

    /// <summary>Initializes the local address from the address last recorded in the cluster state.</summary>
    public void Restore(string address)
    {
        if (!IsBound && IPEndPoint.TryParse(address, out var last))
        {
            _found = last.Address;
        }
    }

    /// <summary>Updates the address from the routes to the peers, resolving their names if necessary.</summary>
    /// <param name="peers">The host:port of each peer. Empty for a single node.</param>
    public async Task RefreshAsync(IEnumerable<string> peers)
    {
        if (IsBound)
        {
            return;
        }

        if (
            options.Advertise is { } advertise
            && await _ownNames.ResolveAsync([$"{advertise}"]) is [{ } own]
            && PeerRoutes.IsOwn(own)
        )
        {
            _found = own;
            return;
        }

        var resolved = await _names.ResolveAsync([.. peers.Take(MaxPeersChecked)]);
        if (resolved.Count > 0 || IsListingDue())
        {
            _found = AddressSelector.Select(_found, [.. resolved.Select(SourceFor)], ListAddresses);
        }
    }

    private bool IsListingDue() =>
        _found is not { } found || clock.GetElapsedTime(_listedAt) > ListInterval || !PeerRoutes.IsOwn(found);

    private IPAddress? SourceFor(IPAddress? peer) => peer is not null && IsServed(peer) ? PeerRoutes.SourceFor(peer) : null;

    private IEnumerable<MachineAddress> ListAddresses()
    {
        _listedAt = clock.GetTimestamp();
        return MachineAddress.All().Where(own => IsServed(own.Address));
    }

    /// <summary>
    /// A port bound to 0.0.0.0 is not reachable over IPv6. A port bound to :: is reachable over both protocols.
    /// </summary>
    private bool IsServed(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork || options.Listen.AddressFamily == AddressFamily.InterNetworkV6;
}
