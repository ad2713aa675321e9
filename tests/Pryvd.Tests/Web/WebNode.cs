using System.Net.Sockets;
using Pryvd.Api;
using Pryvd.Tests.Api;

namespace Pryvd.Tests.Web;

/// <summary>A single-node cluster that serves HTTP on both its local socket and a TCP port.</summary>
public sealed class WebNode : IAsyncLifetime
{
    public TestNode Node { get; private set; } = null!;

    internal HttpClient Socket { get; private set; } = null!;

    internal HttpClient Port { get; private set; } = null!;

    internal WatchLimits? Limits { get; init; }

    public async Task InitializeAsync()
    {
        Node = await TestNode.InitAsync(Limits, withPort: true);
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = async (_, cancel) => await ConnectAsync(cancel),
            Expect100ContinueTimeout = Within.DefaultTimeout,
        };
        Socket = new HttpClient(handler) { BaseAddress = new Uri("http://localhost/") };
        Port = new HttpClient { BaseAddress = new Uri($"http://{Node.Http}/") };
    }

    public async Task DisposeAsync()
    {
        Socket.Dispose();
        Port.Dispose();
        await Node.DisposeAsync();
    }

    internal async Task<NetworkStream> ConnectAsync(CancellationToken cancel = default)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(Node.Socket), cancel);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
