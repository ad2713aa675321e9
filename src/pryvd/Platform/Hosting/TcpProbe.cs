using System.Net.Sockets;

namespace Pryvd.Hosting;

internal static class TcpProbe
{
    /// <summary>Opens a connection and closes it again. Returns how the attempt ended.</summary>
    public static async Task<SocketError> ConnectAsync(string host, int port, TimeSpan timeout, CancellationToken cancel)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(timeout);
        try
        {
            await socket.ConnectAsync(host, port, deadline.Token);
            return SocketError.Success;
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            cancel.ThrowIfCancellationRequested();
            return (failure as SocketException)?.SocketErrorCode ?? SocketError.TimedOut;
        }
    }
}
