using Grpc.Core;
using Grpc.Net.Client;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;

namespace Pryvd.Tests.PeerPort;

/// <summary>G6: the result of a certificate check is valid only for the cluster membership in which it was made.</summary>
public sealed class PeerAccessTests
{
    [Fact]
    public async Task G6_a_refused_connection_is_checked_again_after_the_node_has_changed_clusters()
    {
        await using var ours = new Machine("ours", "dc1");
        await using var moves = new Machine("moves", "dc1");
        await Task.WhenAll(ours.StartAsync(), moves.StartAsync());
        await ours.Host.ChangeAsync(() => InitFlow.RunAsync(ours.Host, "ours", "", []));
        await moves.Host.ChangeAsync(() => InitFlow.RunAsync(moves.Host, "theirs", "", []));
        await Within.UntilAsync(() =>
            ours.Session.Leads && ours.Session.Store.Read().State.Cluster is not null && moves.Session.Leads
        );

        using var channel = Channel(ours, moves);
        Assert.Equal(StatusCode.PermissionDenied, (await Assert.ThrowsAsync<RpcException>(() => HelloAsync(channel))).StatusCode);

        await moves.Host.ChangeAsync(() => LeaveFlow.WipeAsync(moves.Host, purge: true));
        var peers = new[] { HostAndPort.Parse(ours.Host.Address, 0)! };
        var token = await ours.TokenAsync("auto");
        await moves.Host.ChangeAsync(async () =>
        {
            await JoinFlow.RunAsync(moves.Host, peers, token, "", [], null, CancellationToken.None);
            return true;
        });
        Assert.Equal(ours.Session.ClusterId, (await HelloAsync(channel)).ClusterId);
    }

    /// <summary>
    /// Uses a single connection throughout, because the test checks the server's cached result for that connection.
    /// </summary>
    private static GrpcChannel Channel(Machine from, Machine to) =>
        GrpcChannel.ForAddress(
            $"https://{to.Host.Address}",
            new GrpcChannelOptions
            {
                HttpHandler = GrpcTransport.MutualTls(() => from.Session.Identity.Certificate, (_, _, _, _) => true),
                DisposeHttpClient = true,
            }
        );

    private static async Task<HelloReply> HelloAsync(GrpcChannel channel) =>
        await new Peer.PeerClient(channel).HelloAsync(
            new HelloRequest { ProtocolVersion = PeerProtocol.Version },
            deadline: DateTime.UtcNow + Within.DefaultTimeout
        );
}
