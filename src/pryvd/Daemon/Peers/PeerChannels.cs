using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers.Addresses;
using Pryvd.Peers.Links;
using Pryvd.Peers.Spares;
using Pryvd.Rpc;

namespace Pryvd.Peers;

/// <summary>
/// Mutual TLS connections to peers, with one channel per node and address. The peer's certificate must identify the expected
/// node.
/// </summary>
public sealed class PeerChannels(Func<X509Certificate2> certificate, PeerCertificates validator, Action<PeerCheck> onRejected)
    : IDisposable
{
    /// <summary>
    /// Keep-alive settings that close an unresponsive connection quickly. After a network outage, reconnecting is faster than
    /// waiting for TCP to retransmit.
    /// </summary>
    private static readonly (TimeSpan Delay, TimeSpan Timeout) KeepAlive = (TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3));

    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);

    /// <summary>Has no spare connections, so it always connects to the address.</summary>
    private static readonly PeerDialer Direct = new(TimeProvider.System);

    private readonly CancellationTokenSource _streamsEnd = new();
    private readonly ConcurrentDictionary<(string Node, string Address), GrpcChannel> _channels = new();
    private CancellationTokenSource _linksEnd = new();
    private volatile bool _closed;

    /// <summary>The current addresses of nodes whose recorded address is outdated.</summary>
    public PeerAddressCache Addresses { get; } = new();

    internal PeerDialer Dialer { get; init; } = Direct;

    /// <param name="node">The id of the node that must answer, or empty to accept any member.</param>
    /// <param name="address">The address as host:port.</param>
    public Peer.PeerClient Client(string node, string address) => new(Channel(node, Addresses.CandidatesFor(node, address)[0]));

    /// <inheritdoc cref="Client"/>
    public ProgramStreams.ProgramStreamsClient Streams(string node, string address) =>
        new PeerStreams(cancel => LinkAsync(node, address, PeerProtocol.Streams, cancel));

    /// <exception cref="RpcException">The session has ended.</exception>
    public GrpcChannel Channel(string node, string address)
    {
        var channel = _closed ? null : _channels.GetOrAdd((node, address), key => Open(key.Node, key.Address));
        if (_closed)
        {
            // This object was disposed concurrently. Close any channel that was opened in the meantime.
            CloseAll();
        }

        return _closed || channel is null ? throw SessionEnded() : channel;
    }

    /// <summary>Opens a TLS connection to a peer for one of the non-gRPC protocols.</summary>
    /// <param name="node">The id of the node that must answer.</param>
    /// <param name="address">The address as host:port.</param>
    /// <exception cref="RpcException">The node is unreachable, a different node answered, or the session has ended.</exception>
    public async Task<OpenLink> LinkAsync(string node, string address, SslApplicationProtocol protocol, CancellationToken cancel)
    {
        // A stream is authenticated only when it opens, so it can outlive its certificate.
        var end = protocol == PeerProtocol.Streams ? _streamsEnd.Token : _linksEnd.Token;
        var tls = PeerTls.Client(certificate(), validator, node, onRejected, protocol);
        var dialer = protocol == PeerProtocol.Spares ? Direct : Dialer;
        var (stream, socket, source) = _closed
            ? throw SessionEnded()
            : await Addresses.DialAsync(node, address, candidate => LinkDialer.DialAsync(dialer, node, candidate, tls, cancel));
        return new OpenLink(stream, end, source) { Socket = socket };
    }

    /// <summary>Returns why the node does not answer at the address, or null if it does. Another machine may have that address.</summary>
    internal async Task<string?> FindFailureAsync(string node, string address, CancellationToken cancel)
    {
        if (HostAndPort.Parse(address, DaemonOptions.DefaultPeerPort) is not { } target)
        {
            return "the address is invalid";
        }

        try
        {
            var tls = PeerTls.Client(certificate(), validator, node, _ => { }, PeerProtocol.Spares);
            await (await LinkDialer.DialAsync(Direct, node, $"{target}", tls, cancel)).Stream.DisposeAsync();
            return null;
        }
        catch (RpcException failure)
        {
            return failure.Status.Detail;
        }
    }

    /// <summary>Closes all connections and prevents new ones.</summary>
    public void Dispose()
    {
        _closed = true;
        _streamsEnd.Cancel();
        CloseAll();
    }

    /// <summary>Closes the connections that use the previous certificate. Later calls use the new one.</summary>
    public void Renew() => CloseAll();

    /// <summary>Like <see cref="Renew"/>, but gives running gRPC calls time to finish, unless the session ends.</summary>
    internal async Task RenewAsync(TimeProvider clock, Task ended)
    {
        var previous = DetachAll();
        if (previous.Count > 0)
        {
            await Task.WhenAny(ended, Task.Delay(DrainTime, clock));
            previous.ForEach(channel => channel.Dispose());
        }
    }

    private static RpcException SessionEnded() => new(new Status(StatusCode.Unavailable, "this node's session has ended"));

    private void CloseAll() => DetachAll().ForEach(channel => channel.Dispose());

    /// <summary>Closes the links, and returns the channels, which get no new calls.</summary>
    private List<GrpcChannel> DetachAll()
    {
        var detached = new List<GrpcChannel>();
        Interlocked.Exchange(ref _linksEnd, new CancellationTokenSource()).Cancel();
        foreach (var key in _channels.Keys)
        {
            if (_channels.TryRemove(key, out var channel))
            {
                detached.Add(channel);
            }
        }

        return detached;
    }

    private GrpcChannel Open(string node, string address)
    {
        var handler = GrpcTransport.MutualTls(certificate, (_, presented, _, _) => Accept(presented as X509Certificate2, node));
        (handler.KeepAlivePingDelay, handler.KeepAlivePingTimeout) = KeepAlive;
        handler.ConnectCallback = async (context, cancel) =>
            (await Dialer.ConnectAsync(node, context.DnsEndPoint.Host, context.DnsEndPoint.Port, _ => { }, cancel)).Stream;
        return GrpcChannel.ForAddress(
            $"https://{address}",
            new GrpcChannelOptions
            {
                HttpHandler = new ConnectTimeoutHandler(handler),
                DisposeHttpClient = true,
                MaxReceiveMessageSize = PeerProtocol.MaxMessageBytes,
                MaxSendMessageSize = PeerProtocol.MaxMessageBytes,
            }
        );
    }

    private bool Accept(X509Certificate2? presented, string node)
    {
        var check = validator.CheckServer(presented, node.Length == 0 ? null : node);
        if (!check.IsMember)
        {
            onRejected(check);
        }

        return check.IsMember;
    }
}
