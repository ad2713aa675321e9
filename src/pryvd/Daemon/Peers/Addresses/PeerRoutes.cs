using System.Net;
using System.Net.Sockets;

namespace Pryvd.Peers.Addresses;

/// <summary>Asks the kernel's routing table for the source address that is used to reach a peer. No packet is sent.</summary>
internal static class PeerRoutes
{
    private const int IPv6 = 41;
    private const int AddressPreferences = 72;
    private const int PreferPublic = 2;

    /// <summary>Returns null if there is currently no route to the peer.</summary>
    public static IPAddress? SourceFor(IPAddress peer)
    {
        try
        {
            using var socket = new Socket(peer.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            PreferStableAddress(socket);
            socket.Connect(peer, port: 9);
            return (socket.LocalEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>Whether the address belongs to this machine and is not loopback.</summary>
    public static bool IsOwn(IPAddress address) => !IPAddress.IsLoopback(address) && address.Equals(SourceFor(address));

    /// <summary>
    /// Makes the socket use a stable IPv6 source address. The temporary addresses from IPv6 privacy extensions change every day.
    /// </summary>
    public static void PreferStableAddress(Socket socket)
    {
        if (socket.AddressFamily == AddressFamily.InterNetworkV6)
        {
            socket.SetRawSocketOption(IPv6, AddressPreferences, BitConverter.GetBytes(PreferPublic));
        }
    }
}
