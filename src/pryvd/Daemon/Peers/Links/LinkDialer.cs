using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;
using Pryvd.Peers.Addresses;
using Pryvd.Peers.Spares;

namespace Pryvd.Peers.Links;

/// <summary>Opens TLS connections to peers.</summary>
internal static class LinkDialer
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Opens a TLS connection and returns it with its socket and its local source address.</summary>
    /// <param name="address">The address as host:port.</param>
    /// <param name="tls">The TLS options. This method sets their target host.</param>
    /// <exception cref="RpcException">Nothing answers at the address, or a different node does.</exception>
    public static async Task<(SslStream Stream, Socket Socket, IPAddress? Source)> DialAsync(
        PeerDialer dialer,
        string node,
        string address,
        SslClientAuthenticationOptions tls,
        CancellationToken cancel
    )
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(ConnectTimeout);
        SslStream? stream = null;
        try
        {
            var target = new Uri($"https://{address}");
            var (plain, socket) = await dialer.ConnectAsync(node, target.DnsSafeHost, target.Port, Configure, deadline.Token);
            stream = new SslStream(plain);
            tls.TargetHost = target.DnsSafeHost;
            await stream.AuthenticateAsClientAsync(tls, deadline.Token);
            return tls.ApplicationProtocols!.Contains(stream.NegotiatedApplicationProtocol)
                ? (stream, socket, SourceOf(socket))
                : throw new AuthenticationException(
                    $"the peer does not support {tls.ApplicationProtocols[0]}; it may be running a different version"
                );
        }
        catch (Exception failure)
        {
            stream?.Dispose();
            cancel.ThrowIfCancellationRequested();
            throw failure switch
            {
                AuthenticationException => Unavailable(
                    $"The TLS handshake with {address} failed: {failure.GetBaseException().Message}"
                ),
                OperationCanceledException => Unavailable(
                    $"{address} cannot be reached: it did not answer within {ConnectTimeout.TotalSeconds:F0} s"
                ),
                _ => Unavailable($"{address} cannot be reached: {failure.GetBaseException().Message}"),
            };
        }
    }

    private static void Configure(Socket socket)
    {
        DeadPeerDetection.EnableForSender(socket);
        PeerRoutes.PreferStableAddress(socket);
    }

    private static IPAddress? SourceOf(Socket socket)
    {
        if (socket.LocalEndPoint is not IPEndPoint { Address: var own })
        {
            return null;
        }

        return own.IsIPv4MappedToIPv6 ? own.MapToIPv4() : own;
    }

    private static RpcException Unavailable(string reason) => new(new Status(StatusCode.Unavailable, reason));
}
