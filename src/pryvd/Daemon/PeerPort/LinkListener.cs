using System.Net.Security;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Wire;
using Pryvd.Api;
using Pryvd.Peers.Links;

namespace Pryvd.PeerPort;

/// <summary>
/// Dispatches connections on the peer port according to the protocol negotiated in the TLS handshake. Serves each non-gRPC
/// connection until it closes or is rejected.
/// </summary>
internal sealed class LinkListener(
    ILogger logger,
    IReadOnlyDictionary<SslApplicationProtocol, Func<ConnectionContext, ILinkHandler>> handlers
)
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Routes connections by the protocol negotiated in the TLS handshake. A connection that negotiated no protocol, such as a
    /// probe, is closed.
    /// </summary>
    /// <param name="http2">Handles gRPC connections.</param>
    public ConnectionDelegate Dispatch(ConnectionDelegate http2) =>
        connection =>
        {
            if (
                connection.Features.Get<ITlsApplicationProtocolFeature>() is not { ApplicationProtocol.IsEmpty: false } negotiated
            )
            {
                return Task.CompletedTask;
            }

            return handlers.TryGetValue(
                new SslApplicationProtocol(negotiated.ApplicationProtocol.ToArray()),
                out var createHandler
            )
                ? ServeAsync(connection, createHandler(connection))
                : http2(connection);
        };

    private async Task ServeAsync(ConnectionContext connection, ILinkHandler handler)
    {
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested
            ?? CancellationToken.None;
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(stopping, connection.ConnectionClosed);
        try
        {
            if (connection.Features.Get<IConnectionSocketFeature>() is { Socket.AddressFamily: not AddressFamily.Unix } transport)
            {
                DeadPeerDetection.EnableForReceiver(transport.Socket);
            }

            if (await ReceiveUntilRejectedAsync(connection, handler, closed.Token) is { } rejection)
            {
                await handler.RejectAsync(rejection);
            }

            await DrainAsync(connection, closed.Token);
        }
        catch (Exception failure)
            when (failure
                    is IOException
                        or SocketException
                        or ObjectDisposedException
                        or OperationCanceledException
                        or ConnectionAbortedException
            )
        {
            // Ignore the lost connection. The peer reconnects when it has data to send.
        }
    }

    /// <summary>Returns the reason why the link was rejected, or null if it closed normally.</summary>
    private async Task<RpcException?> ReceiveUntilRejectedAsync(
        ConnectionContext connection,
        ILinkHandler handler,
        CancellationToken closed
    )
    {
        try
        {
            await handler.ReceiveAsync(closed);
            return null;
        }
        catch (RpcException refused)
        {
            return refused;
        }
        catch (Exception failure) when (StoreFaults.ToRpcException(failure) is { } unavailable)
        {
            return unavailable;
        }
        catch (Exception malformed) when (malformed is WireFormatException or InvalidProtocolBufferException)
        {
            logger.LogWarning(
                "Rejected a malformed message from node {Node} at {Address}: {Reason}",
                NodeOf(connection),
                connection.RemoteEndPoint,
                malformed.Message
            );
            return new RpcException(new Status(StatusCode.Internal, $"Malformed message: {malformed.Message}"));
        }
    }

    /// <summary>
    /// Reads until the other side closes. Closing with unread data would reset the connection and discard the last reply.
    /// </summary>
    private static async Task DrainAsync(ConnectionContext connection, CancellationToken closed)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(closed);
        deadline.CancelAfter(DrainTimeout);
        var input = connection.Transport.Input;
        while (await input.ReadAsync(deadline.Token) is { IsCompleted: false } read)
        {
            input.AdvanceTo(read.Buffer.End);
        }
    }

    private static string NodeOf(ConnectionContext connection) =>
        connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate?.Subject ?? "";
}
