using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using EndToEnd.Harness;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.Internal.V1;
using Pryvd.Identity;
using Pryvd.Peers;
using Xunit.Abstractions;
using Node = EndToEnd.Harness.Node;

namespace EndToEnd;

/// <summary>G6: a caller that is not a member gets nothing from the peer port and cannot disturb the cluster.</summary>
public sealed class PeerPortTests(ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    [Trait("requirement", "G6")]
    public async Task G6_a_certificate_of_another_authority_in_a_members_name_delivers_nothing()
    {
        await Nodes.FormOneAsync();
        var node = Nodes[0];
        await TestCluster.StartRecordedAsync(node);
        var status = await node.StatusAsync();
        var before = await node.DigestAsync();
        using var certificate = ForgedFor(new CertifiedName(status.ClusterId, status.NodeId));
        foreach (var presented in new[] { certificate, null })
        {
            using var channel = ChannelTo(node, presented);
            var peer = new Peer.PeerClient(channel);
            await AssertDeniedAsync(async () =>
                await peer.HelloAsync(new HelloRequest { ProtocolVersion = 1 }, deadline: Deadline())
            );
            await AssertDeniedAsync(async () =>
                await peer.RejoinAsync(new RejoinRequest { NodeId = status.NodeId }, deadline: Deadline())
            );
            await AssertDeniedAsync(async () => await peer.TakeCustodyAsync(new TakeCustodyRequest(), deadline: Deadline()));
            await AssertDeniedAsync(async () => await ForwardAsync(node, presented));
            await AssertDeniedAsync(async () => await SendAsync(node, presented, status.ClusterId));
        }

        Assert.Equal(before, await node.DigestAsync());
        Assert.Equal(status.Term, (await node.StatusAsync()).Term);
    }

    [Fact]
    [Trait("requirement", "G6")]
    public async Task G6_noise_half_open_connections_and_other_protocols_at_the_peer_port_disturb_nothing()
    {
        await Nodes.FormThreeAsync();
        await Nodes.RaiseElectionTimeoutAsync();
        var leader = await Nodes.LeaderAsync();
        var term = (await leader.StatusAsync()).Term;
        var before = await Nodes.SameDigestAsync();
        var open = new List<TcpClient>();
        foreach (var node in Nodes.Nodes)
        {
            for (var i = 0; i < 20; i++)
            {
                var client = new TcpClient();
                open.Add(client);
                await client.ConnectAsync(node.Listen);
                await client
                    .GetStream()
                    .WriteAsync(
                        (i % 3) switch
                        {
                            0 => RandomNumberGenerator.GetBytes(4096),
                            1 => "GET / HTTP/1.1\r\nHost: x\r\n\r\n"u8.ToArray(),
                            _ => [0x16, 0x03, 0x01],
                        }
                    );
            }
        }

        (await Nodes.Others(leader)[0].Cli("var", "set", "still=works")).Ok();
        Assert.True((await Nodes.SameDigestAsync()).Index > before.Index);
        Assert.Equal(leader, await Nodes.LeaderAsync());
        Assert.Equal(term, (await leader.StatusAsync()).Term);
        open.ForEach(client => client.Dispose());
    }

    private static X509Certificate2 ForgedFor(CertifiedName name)
    {
        using var authority = ClusterAuthority.Create("test", name.ClusterId, DateTimeOffset.UtcNow);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var issued = authority.Issue(NodeCertificateRequest.Create(key), name, TimeSpan.FromDays(1), DateTimeOffset.UtcNow);
        using var certificate = X509CertificateLoader.LoadCertificate(issued.Der);
        return certificate.CopyWithPrivateKey(key);
    }

    private static GrpcChannel ChannelTo(Node node, X509Certificate2? certificate) =>
        GrpcChannel.ForAddress(
            $"https://{node.Listen}",
            new GrpcChannelOptions
            {
                DisposeHttpClient = true,
                HttpHandler = new SocketsHttpHandler
                {
                    SslOptions = new SslClientAuthenticationOptions
                    {
                        RemoteCertificateValidationCallback = (_, _, _, _) => true,
                        ClientCertificates = certificate is null ? null : [certificate],
                        LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate!,
                    },
                },
            }
        );

    private static async Task ForwardAsync(Node node, X509Certificate2? certificate)
    {
        var leave = new ForwardCall
        {
            Id = 1,
            Request = new ForwardRequest { Method = "/pryv.v1.Cluster/Leave" },
        };
        var answer = ForwardAnswer.Parser.ParseFrom(await ExchangeAsync(node, certificate, PeerProtocol.Calls, leave));
        throw new RpcException(new Status((StatusCode)answer.Reply.Status, answer.Reply.Message));
    }

    private static async Task SendAsync(Node node, X509Certificate2? certificate, string cluster)
    {
        var opening = new LinkOpening
        {
            ProtocolVersion = 1,
            ClusterId = cluster,
            Epoch = 9,
        };
        var answer = LinkAnswer.Parser.ParseFrom(await ExchangeAsync(node, certificate, PeerProtocol.Messages, opening));
        throw new RpcException(new Status((StatusCode)answer.Status, answer.Message));
    }

    /// <summary>Opens a link, sends one message and returns the node's response.</summary>
    private static async Task<byte[]> ExchangeAsync(
        Node node,
        X509Certificate2? certificate,
        SslApplicationProtocol protocol,
        IMessage message
    )
    {
        using var client = new TcpClient();
        await client.ConnectAsync(node.Listen);
        await using var stream = new SslStream(client.GetStream());
        await stream.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                ApplicationProtocols = [protocol],
                RemoteCertificateValidationCallback = (_, _, _, _) => true,
                LocalCertificateSelectionCallback = (_, _, _, _, _) => certificate!,
            }
        );
        var record = message.ToByteArray();
        await stream.WriteAsync((byte[])[.. BitConverter.GetBytes(record.Length), .. record]);
        var length = new byte[4];
        await stream.ReadExactlyAsync(length).AsTask().WaitAsync(TimeSpan.FromSeconds(10));
        var answer = new byte[BitConverter.ToInt32(length)];
        await stream.ReadExactlyAsync(answer).AsTask().WaitAsync(TimeSpan.FromSeconds(10));
        return answer;
    }

    private static async Task AssertDeniedAsync(Func<Task> call)
    {
        var refused = await Assert.ThrowsAsync<RpcException>(call);
        Assert.True(refused.StatusCode is StatusCode.PermissionDenied, refused.Message);
    }

    private static DateTime Deadline() => DateTime.UtcNow + TimeSpan.FromSeconds(10);
}
