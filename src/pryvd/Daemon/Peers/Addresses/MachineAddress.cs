using System.Net;
using System.Net.NetworkInformation;

namespace Pryvd.Peers.Addresses;

/// <summary>An IPv4 or IPv6 address of this machine.</summary>
/// <param name="HasGateway">Whether the address's network interface has a gateway.</param>
/// <param name="IsBridge">
/// Whether the address's network interface is a bridge, as used for containers and virtual machines.
/// </param>
/// <param name="IsUp">Whether the address's network interface is connected.</param>
internal sealed record MachineAddress(IPAddress Address, bool HasGateway, bool IsBridge, bool IsUp)
{
    public static IReadOnlyList<MachineAddress> All() =>
        [.. NetworkInterface.GetAllNetworkInterfaces().SelectMany(FromInterface)];

    private static IEnumerable<MachineAddress> FromInterface(NetworkInterface device)
    {
        var properties = device.GetIPProperties();
        var isBridge = Directory.Exists($"/sys/class/net/{device.Name}/bridge");
        return properties.UnicastAddresses.Select(own => new MachineAddress(
            own.Address,
            properties.GatewayAddresses.Any(gateway => gateway.Address.AddressFamily == own.Address.AddressFamily),
            isBridge,
            device.OperationalStatus == OperationalStatus.Up
        ));
    }
}
