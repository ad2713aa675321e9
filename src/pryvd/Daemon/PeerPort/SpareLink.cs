using Grpc.Core;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pryv.Internal.V1;
using Pryvd.Membership;
using Pryvd.Peers.Links;
using Pryvd.Peers.Spares;

namespace Pryvd.PeerPort;

/// <summary>Tells a node whether this node can connect to it, or keeps its connection as a spare.</summary>
internal sealed class SpareLink(NodeHost host, PeerAccess access, ConnectionContext connection) : ILinkHandler
{
    private const int MaxOpeningBytes = 1024;

    private static readonly TimeSpan OpeningTimeout = TimeSpan.FromSeconds(10);

    public async Task ReceiveAsync(CancellationToken closed)
    {
        var node = access.RequireNodeEvenAtStart(connection.Features);
        var opening = await ReadOpeningAsync(closed);
        if (opening.Address.Length > 0)
        {
            var failure = await host.RequireSession().Channels.FindFailureAsync(node, opening.Address, closed);
            await AnswerAsync(new SpareAnswer { Unreachable = failure ?? "" });
            return;
        }

        // The answer comes first, because another thread may use the spare as soon as it is added.
        await AnswerAsync(new SpareAnswer());
        var spare = new Spare(node, opening.Run, connection.Features.GetRequiredFeature<IConnectionSocketFeature>().Socket);
        DeadPeerDetection.EnableForSender(spare.Socket);
        if (host.Dialer.TryAdd(spare))
        {
            await ServeAsync(spare, closed);
        }

        throw new ConnectionAbortedException("The spare connection has ended.");
    }

    public Task RejectAsync(RpcException rejection) => AnswerAsync(new SpareAnswer { Rejection = rejection.Status.Detail });

    private async Task ServeAsync(Spare spare, CancellationToken closed)
    {
        await using var removal = closed.Register(() => host.Dialer.Remove(spare));
        await using var local = await spare.Taken;
        if (local is not null)
        {
            // The token 'closed' would discard the data that arrives just before the end of the connection.
            var stopping = connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>();
            var stream = connection.Features.GetRequiredFeature<ISslStreamFeature>().SslStream;
            await Relay.RunAsync(stream, stream, local, stopping.ConnectionClosedRequested);
        }
    }

    private async Task<SpareOpening> ReadOpeningAsync(CancellationToken closed)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(closed);
        deadline.CancelAfter(OpeningTimeout);
        return SpareOpening.Parser.ParseFrom(
            await LinkRecords.ReadFirstAsync(connection.Transport.Input, MaxOpeningBytes, deadline.Token)
        );
    }

    private async Task AnswerAsync(SpareAnswer answer) =>
        await connection.Transport.Output.WriteAsync(LinkRecords.Encode(answer));
}
