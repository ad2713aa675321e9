using System.Buffers.Binary;
using System.Net.Sockets;

namespace EndToEnd.Harness;

/// <summary>Runs a command through a relay that counts its requests, and kills it before it sees the reply to one of them.</summary>
internal static class KilledClient
{
    private const int FrameHeaderBytes = 9;
    private const byte HeadersFrame = 1;

    /// <param name="requests">The number of requests that the daemon gets and carries out.</param>
    public static async Task RunAsync(Node node, string[] arguments, int requests)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        using var daemon = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(node.PathOf("relay")));
        listener.Listen();
        using var process = PryvdProgram.Start([.. arguments, "--socket", node.PathOf("relay")]);
        try
        {
            await using var toClient = new NetworkStream(await listener.AcceptAsync(timeout.Token), ownsSocket: true);
            await daemon.ConnectAsync(new UnixDomainSocketEndPoint(node.Socket), timeout.Token);
            await using var toDaemon = new NetworkStream(daemon);
            var forwarding = toClient.CopyToAsync(toDaemon, timeout.Token);
            var replying = RelayRepliesAsync(toDaemon, toClient, requests, timeout.Token);
            if (await Task.WhenAny(forwarding, replying) == forwarding)
            {
                Assert.Fail(
                    $"The command ended before request {requests}: {await process.StandardError.ReadToEndAsync(timeout.Token)}"
                );
            }

            await replying;
            process.Kill();
            await forwarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync();
        }
    }

    /// <summary>Relays HTTP/2 frames up to the reply to the given request. A client numbers its requests 1, 3, 5 and so on.</summary>
    private static async Task RelayRepliesAsync(Stream daemon, Stream client, int request, CancellationToken cancel)
    {
        var header = new byte[FrameHeaderBytes];
        while (true)
        {
            await daemon.ReadExactlyAsync(header, cancel);
            if (header[3] == HeadersFrame && BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5)) == (2 * request) - 1)
            {
                return;
            }

            var payload = new byte[BinaryPrimitives.ReadUInt32BigEndian(header) >> 8];
            await daemon.ReadExactlyAsync(payload, cancel);
            await client.WriteAsync(header, cancel);
            await client.WriteAsync(payload, cancel);
        }
    }
}
