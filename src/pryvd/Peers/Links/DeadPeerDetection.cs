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
    /// Settings for the sending side. After a network outage, TCP retransmits late, by up to the length of the outage. A new
    /// connection works at once, so a connection is closed if nothing is acknowledged for 3 s.
    /// </summary>
    public static void EnableForSender(Socket socket)
    {
        EnableKeepAlive(socket, afterSeconds: 1, everySeconds: 1);
        socket.SetRawSocketOption(Tcp, TcpUserTimeout, BitConverter.GetBytes(3_000));
    }

    /// <summary>Settings for the receiving side. Nothing waits on it, but a dead connection must be closed eventually.</summary>
    public static void EnableForReceiver(Socket socket) => EnableKeepAlive(socket, afterSeconds: 10, everySeconds: 5);

    private static void EnableKeepAlive(Socket socket, int afterSeconds, int everySeconds)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, afterSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, everySeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
    }
}
