using System.Net;
using System.Net.Sockets;

namespace Pryvd.Peers.Addresses;

/// <summary>Chooses the address of this machine to advertise when none is configured.</summary>
internal static class AddressSelector
{
    /// <summary>
    /// Returns the source address that the machine uses to reach its peers. If there is no route to any peer, the previous
    /// address is returned, because a network switch or DHCP server may still be starting.
    /// </summary>
    /// <param name="last">The address that this node currently advertises, or null if there is none.</param>
    /// <param name="sources">The source address for each peer, or null for a peer without a route.</param>
    /// <param name="own">Lists all addresses of the machine, for a node that has no peers yet.</param>
    public static IPAddress Select(
        IPAddress? last,
        IReadOnlyCollection<IPAddress?> sources,
        Func<IEnumerable<MachineAddress>> own
    )
    {
        var usable = sources.OfType<IPAddress>().Where(MayReachOthers).ToList();
        if (usable.Count > 0)
        {
            return last is not null && usable.Contains(last)
                ? last
                : usable.GroupBy(source => source).MaxBy(group => group.Count())!.Key;
        }

        last = last is not null && MayReachOthers(last) ? last : null;
        return sources.Contains(null) && last is not null ? last : BestLocalAddress(last, own());
    }

    /// <summary>
    /// Chooses the best local address. The loopback address is returned only if the machine has no other address.
    /// </summary>
    private static IPAddress BestLocalAddress(IPAddress? last, IEnumerable<MachineAddress> own)
    {
        var best = own.Where(item => MayReachOthers(item.Address))
            .OrderBy(Penalty)
            .ThenBy(item => !item.Address.Equals(last))
            .ThenBy(item => item.Address.AddressFamily == AddressFamily.InterNetworkV6)
            .FirstOrDefault();
        return best is null || (last is not null && Penalty(best) >= HighPenalty) ? last ?? IPAddress.Loopback : best.Address;
    }

    private const int HighPenalty = 4;

    /// <summary>
    /// Scores an address; lower is better. An address on an interface that is down is preferred to a container bridge or
    /// link-local address, because the interface may come up shortly.
    /// </summary>
    private static int Penalty(MachineAddress item) =>
        (IsIPv4LinkLocal(item.Address) ? 2 * HighPenalty : 0)
        + (item is { IsBridge: true, HasGateway: false } ? HighPenalty : 0)
        + (item.IsUp ? 0 : 2)
        + (item.HasGateway ? 0 : 1);

    private static bool MayReachOthers(IPAddress address) => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal;

    /// <summary>Whether the address is in 169.254.0.0/16.</summary>
    private static bool IsIPv4LinkLocal(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork && address.GetAddressBytes() is [169, 254, ..];
}
