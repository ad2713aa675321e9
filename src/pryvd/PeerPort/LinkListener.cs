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
/// Serves the peer port's connections that were negotiated as links, each until it closes or is rejected with a reason.
/// </summary>
internal sealed class LinkListener(ILogger logger, IReadOnlyDictionary<SslApplicationProtocol, Func<ConnectionContext, ILinkEnd>> ends)
{
    private static readonly TimeSpan HearingPatience = TimeSpan.FromSeconds(2);

    /// <summary>Routes connections by their negotiated protocol. A connection without one, such as a probe, is closed.</summary>
    /// <param name="http2">Handles gRPC connections.</param>
    public ConnectionDelegate Take(ConnectionDelegate http2) => connection =>
        {
            if (connection.Features.Get<ITlsApplicationProtocolFeature>() is not { ApplicationProtocol.IsEmpty: false } negotiated)
            {
                return Task.CompletedTask;
            }

            return ends.TryGetValue(new SslApplicationProtocol(negotiated.ApplicationProtocol.ToArray()), out var open)
                ? ServeAsync(connection, open(connection))
                : http2(connection);
        };

    private async Task ServeAsync(ConnectionContext connection, ILinkEnd end)
    {
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stopping, connection.ConnectionClosed);
        try
        {
            if (connection.Features.Get<IConnectionSocketFeature>() is { } transport)
            {
                DeadPeers.Notice(transport.Socket);
            }

            if (await RefusalOfAsync(connection, end, over.Token) is { } refusal)
            {
                await end.RefuseAsync(refusal);
            }

            await HearAsync(connection, over.Token);
        }
        catch (Exception gone) when (gone is IOException or SocketException or ObjectDisposedException or OperationCanceledException or ConnectionAbortedException)
        {
            // The peer opens a new link when it has something to send.
        }
    }

    /// <summary>Returns the reason why the link was rejected, or null if it closed normally.</summary>
    private async Task<RpcException?> RefusalOfAsync(ConnectionContext connection, ILinkEnd end, CancellationToken over)
    {
        try
        {
            await end.TakeAsync(over);
            return null;
        }
        catch (RpcException refused)
        {
            return refused;
        }
        catch (Exception failure) when (StoreFaults.Of(failure) is { } unavailable)
        {
            return unavailable;
        }
        catch (Exception broken) when (broken is WireFormatException or InvalidProtocolBufferException)
        {
            logger.LogWarning("Rejected a malformed message from node {Node} at {Address}: {Reason}", NodeOf(connection), connection.RemoteEndPoint, broken.Message);
            return new RpcException(new Status(StatusCode.Internal, $"Malformed message: {broken.Message}"));
        }
    }

    /// <summary>
    /// Reads until the other side closes. Closing with unread data would reset the connection and discard the last reply.
    /// </summary>
    private static async Task HearAsync(ConnectionContext connection, CancellationToken over)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(over);
        patience.CancelAfter(HearingPatience);
        var input = connection.Transport.Input;
        while (await input.ReadAsync(patience.Token) is { IsCompleted: false } read)
        {
            input.AdvanceTo(read.Buffer.End);
        }
    }

    private static string NodeOf(ConnectionContext connection) =>
        connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate?.Subject ?? "";
}
