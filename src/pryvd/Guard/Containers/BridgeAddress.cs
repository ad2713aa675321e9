using System.Net.NetworkInformation;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Guard.Native;
using Pryvd.Model.Networking;

namespace Pryvd.Guard.Containers;

/// <summary>
/// Unlike docker, podman may leave a bridge without a MAC address of its own, so the kernel uses that of one of its ports. When
/// that port's container ends, the address changes, and the other containers are cut off until their ARP entries expire.
/// </summary>
internal static class BridgeAddress
{
    private const int InternetFamily = 2;
    private const int DatagramCloseOnExec = 0x80002;
    private const int RequestBytes = 40;
    private const nuint GetHardwareAddress = 0x8927;
    private const nuint SetHardwareAddress = 0x8924;

    /// <summary>Makes the current address permanent, if the bridge exists yet and this process may change it.</summary>
    /// <param name="gateway">The IP address of the bridge.</param>
    public static void Pin(string gateway)
    {
        if (FindBridge(gateway) is not { } bridge)
        {
            return;
        }

        using var socket = new SafeFileHandle(Sys.NewSocket(InternetFamily, DatagramCloseOnExec, 0), ownsHandle: true);
        var request = new byte[RequestBytes];
        Encoding.UTF8.GetBytes(bridge).CopyTo(request, 0);
        if (!socket.IsInvalid && Hosting.Libc.Ioctl(socket, GetHardwareAddress, request) == 0)
        {
            _ = Hosting.Libc.Ioctl(socket, SetHardwareAddress, request);
        }
    }

    private static string? FindBridge(string gateway)
    {
        try
        {
            return NetworkInterface
                .GetAllNetworkInterfaces()
                .Where(link =>
                    link.Name.Contains("podman", StringComparison.Ordinal)
                    || link.Name.StartsWith(NamespaceBridge.Prefix, StringComparison.Ordinal)
                    || link.Name.StartsWith(NamespaceBridge.InternalPrefix, StringComparison.Ordinal)
                    || link.Name.StartsWith(InstanceNetwork.IsolatedBridgePrefix, StringComparison.Ordinal)
                )
                .FirstOrDefault(link => link.GetIPProperties().UnicastAddresses.Any(own => $"{own.Address}" == gateway))
                ?.Name;
        }
        catch (Exception failure) when (failure is NetworkInformationException or IOException)
        {
            // An interface disappeared while it was listed. That must not keep a container from starting.
            return null;
        }
    }
}
