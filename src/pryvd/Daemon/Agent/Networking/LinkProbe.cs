using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Pryvd.Model.Networking;
using Pryvd.Network;

namespace Pryvd.Agent.Networking;

/// <summary>
/// Tests whether the WireGuard tunnel to another node works. The other node's kernel rejects each probe packet, and this
/// rejection serves as the reply. Probing therefore needs neither privileges on this node nor a running daemon on the other node.
/// </summary>
internal static class LinkProbe
{
    private const int HeaderBytes = 28;

    /// <summary>Returns the round-trip time of a small packet, or null if there was no reply.</summary>
    public static async Task<TimeSpan?> RoundTripAsync(Ipv4 address, TimeSpan timeout, CancellationToken cancel)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var startedAt = Stopwatch.GetTimestamp();
        var isAnswered = await IsAnsweredAsync(token => socket.ConnectAsync(EndPointOf(address), token), timeout, cancel);
        return isAnswered ? Stopwatch.GetElapsedTime(startedAt) : null;
    }

    /// <summary>Whether a datagram of the given size, including headers, reaches the address.</summary>
    public static async Task<bool> CarriesAsync(Ipv4 address, int bytes, TimeSpan timeout, CancellationToken cancel)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        return await IsAnsweredAsync(
            async token =>
            {
                var buffer = new byte[bytes - HeaderBytes];
                await socket.ConnectAsync(EndPointOf(address), token);
                await socket.SendAsync(buffer, token);
                await socket.ReceiveAsync(buffer, token);
            },
            timeout,
            cancel
        );
    }

    private static async Task<bool> IsAnsweredAsync(
        Func<CancellationToken, ValueTask> send,
        TimeSpan timeout,
        CancellationToken cancel
    )
    {
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limited.CancelAfter(timeout);
        try
        {
            await send(limited.Token);
            return true;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.ConnectionRefused;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
    }

    private static IPEndPoint EndPointOf(Ipv4 address) => new(IPAddress.Parse($"{address}"), Ruleset.ProbePort);
}
