using System.Net.Sockets;

namespace Pryvd.Peers.Links;

/// <summary>
/// Configures when a connection to an unresponsive peer counts as broken. The kernel does the probing, so an idle connection
/// costs this process nothing.
/// </summary>
internal static class DeadPeerDetection
{
    private const int Tcp = 6;
    private const int TcpUserTimeout = 18;
    private const int Probes = 3;

    /// <summary>
    /// Configures a sending socket to close if nothing is acknowledged for 3 s. After a network outage, reconnecting is faster
    /// than waiting for TCP to retransmit.
    /// </summary>
    public static void EnableForSender(Socket socket)
    {
        EnableKeepAlive(socket, afterSeconds: 1, everySeconds: 1);
        socket.SetRawSocketOption(Tcp, TcpUserTimeout, BitConverter.GetBytes(3_000));
    }

    /// <summary>Configures a receiving socket with slow keep-alives, so that a dead connection is eventually closed.</summary>
    public static void EnableForReceiver(Socket socket)
    {
        EnableKeepAlive(socket, afterSeconds: 10, everySeconds: 5);

        // A spare connection has had the sender's limit, which would also end it when the other side is slow to read.
        socket.SetRawSocketOption(Tcp, TcpUserTimeout, BitConverter.GetBytes(0));
    }

    private static void EnableKeepAlive(Socket socket, int afterSeconds, int everySeconds)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, afterSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, everySeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
    }
}
