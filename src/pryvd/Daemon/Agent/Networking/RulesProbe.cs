using System.Net;
using System.Net.Sockets;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Tests whether pryvd's nftables rules are loaded, by sending this node a datagram that the rules drop. The test needs no
/// privileges and starts no program, so it can run several times a second.
/// </summary>
internal sealed class RulesProbe : IDisposable
{
    private Socket? _socket;
    private Ipv4? _address;

    public bool IsDropped(Ipv4 own)
    {
        // Any other result on a used socket may be left over from an earlier datagram, or from an address that is gone.
        if (_socket is not null && _address == own && Send(_socket) == SocketError.AccessDenied)
        {
            return true;
        }

        Dispose();
        var address = IPAddress.Parse($"{own}");
        try
        {
            (_socket, _address) = (new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp), own);
            _socket.Bind(new IPEndPoint(address, 0));
            _socket.Connect(address, Ruleset.ProbePort);
            return Send(_socket) != SocketError.Success;
        }
        catch (SocketException)
        {
            // The interface with the node's address is missing.
            Dispose();
            return false;
        }
    }

    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private static SocketError Send(Socket socket)
    {
        socket.Send([0], SocketFlags.None, out var error);
        return error;
    }
}
