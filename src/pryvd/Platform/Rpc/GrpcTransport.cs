using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Net;

namespace Pryvd.Rpc;

/// <summary>
/// Creates HTTP handlers for gRPC client channels, for example <c>GrpcChannel.ForAddress("http://localhost", new() { HttpHandler
/// = GrpcTransport.UnixSocket(path) })</c>. Each handler opens its own connections. This avoids the channel's reconnect backoff
/// of up to two minutes.
/// </summary>
public static class GrpcTransport
{
    private const int StreamWindowBytes = 1024 * 1024;
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PingDelay = TimeSpan.FromSeconds(10);

    /// <summary>Creates a handler for HTTP/2 over TCP. The handler uses TLS for https addresses.</summary>
    public static SocketsHttpHandler Tcp() =>
        CreateHandler(
            async (context, cancel) =>
                new NetworkStream(
                    await TcpDialer.ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancel),
                    ownsSocket: true
                )
        );

    /// <summary>Creates a handler for HTTP/2 over a Unix socket. The host in the channel's address is ignored.</summary>
    public static SocketsHttpHandler UnixSocket(string path) => CreateHandler((_, cancel) => OpenAsync(path, cancel));

    /// <summary>
    /// Creates a handler for HTTP/2 over any stream that leads to a daemon's Unix socket. The handler has no connect timeout.
    /// </summary>
    public static SocketsHttpHandler Over(Func<CancellationToken, ValueTask<Stream>> open)
    {
        var handler = CreateHandler((_, cancel) => open(cancel));
        handler.ConnectTimeout = Timeout.InfiniteTimeSpan;
        return handler;
    }

    /// <summary>Connects to a Unix socket.</summary>
    public static async ValueTask<Stream> OpenAsync(string path, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(path), cancel);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Creates a handler for mutual TLS 1.3. Both callbacks run at every handshake, so new connections use a renewed certificate
    /// or CA. <paramref name="validateServer"/> is the only check of the server's identity.
    /// </summary>
    public static SocketsHttpHandler MutualTls(
        Func<X509Certificate2> clientCertificate,
        RemoteCertificateValidationCallback validateServer
    )
    {
        var handler = Tcp();
        handler.SslOptions = new SslClientAuthenticationOptions
        {
            EnabledSslProtocols = SslProtocols.Tls13,
            LocalCertificateSelectionCallback = (_, _, _, _, _) => clientCertificate(),
            RemoteCertificateValidationCallback = validateServer,
        };
        return handler;
    }

    private static SocketsHttpHandler CreateHandler(
        Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect
    ) =>
        new()
        {
            ConnectCallback = connect,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            EnableMultipleHttp2Connections = true,
            ConnectTimeout = ConnectTimeout,
            InitialHttp2StreamWindowSize = StreamWindowBytes,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            KeepAlivePingDelay = PingDelay,
            KeepAlivePingTimeout = PingDelay,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.Always,
        };
}
