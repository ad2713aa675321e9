using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.Tests.Api;
using Pryvd.Tests.Sessions;
using Machine = Pryvd.Tests.Sessions.Machine;

namespace Pryvd.Tests.Access;

/// <summary>
/// G6: the peer port grants clients on other nodes, and unknown callers, exactly the rights that the manual lists.
/// </summary>
public sealed class PeerRightsTests : IAsyncLifetime
{
    /// <summary>An invalid protobuf message. A call that passes authorization then fails without doing anything.</summary>
    private static readonly ByteString InvalidMessage = ByteString.CopyFrom(0x08);

    /// <summary>Methods that nodes call for their own work. Each one does its own authorization.</summary>
    private static readonly string[] NodeMethods =
    [
        "Hello",
        "TakeCustody",
        "Rejoin",
        "Renew",
        "Pull",
        "FetchArtifact",
        "CollectLogs",
        "BecomeCandidate",
        "RememberPositions",
    ];

    private InProcessCluster _land = null!;

    private Machine Target => _land[0];

    public async Task InitializeAsync()
    {
        _land = await InProcessCluster.WithVotersAsync(1);
        await _land.JoinAsync("auto");
        await _land.JoinAsync("observer");
        await _land.JoinAsync("observer");
        await Target.Leader.CallAsync<WriteReply>(
            "/pryv.v1.Nodes/TagNode",
            new TagNodeRequest { Node = "n4", Set = { ["operate"] = "no" } },
            new Pryvd.Model.Actor("n1", 0, 1),
            DateTime.UtcNow + Within.DefaultTimeout,
            CancellationToken.None
        );
    }

    public async Task DisposeAsync() => await _land.DisposeAsync();

    [Fact]
    public async Task Calls_that_a_node_forwards_for_its_clients_are_authorized_as_the_manual_says()
    {
        var callers = new[] { "a node that votes", "another member", "an observer", "an observer with the tag `operate=no`" };
        foreach (var (caller, who) in _land.All.Zip(callers))
        {
            var rights = RightsTable.For($"peer port, for operators on another node: {who}");
            foreach (var method in RightsTable.Methods.Where(method => method.FullName != "pryv.v1.Cluster.Leave"))
            {
                var isAccepted =
                    await ForwardAsync(caller, $"/{method.Service.FullName}/{method.Name}") != StatusCode.PermissionDenied;
                Assert.True(
                    isAccepted == (MethodAccess.IsWrite(method.Name) ? rights.Change : rights.Read),
                    $"{who}, {method.FullName}"
                );
            }

            using var channel = ChannelOf(() => caller.Session.Identity.Certificate);
            foreach (
                var method in RightsTable
                    .MethodsOf("pryv.internal.v1")
                    .Where(method => method.Service.Name == "Peer" && !NodeMethods.Contains(method.Name))
            )
            {
                Assert.True(
                    MethodAccess.IsKnown(method.Name),
                    $"{method.Name} is neither the work of nodes nor known by its verb"
                );
                Assert.True(
                    await CallAsync(channel, method.Service.FullName, method.Name, []) != StatusCode.PermissionDenied
                        == (MethodAccess.IsWrite(method.Name) ? rights.Change : rights.Read),
                    $"{who}, {method.Name}"
                );
                if (RightsTable.HasReveal(method))
                {
                    var reveal = (byte)(method.InputType.FindFieldByName("reveal").FieldNumber << 3);
                    Assert.True(
                        await CallAsync(channel, method.Service.FullName, method.Name, [reveal, 1]) != StatusCode.PermissionDenied
                            == rights.Secrets,
                        $"{who}, {method.Name} with reveal"
                    );
                }
            }

            Assert.NotEqual(StatusCode.PermissionDenied, await ForwardAsync(caller, "/pryv.v1.Cluster/Leave"));
        }
    }

    [Fact]
    public async Task Callers_without_a_node_certificate_can_only_request_admission()
    {
        Assert.Equal(new Rights(false, false, false), RightsTable.For("peer port: everybody else"));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var own = new CertificateRequest("CN=stranger", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        using var channel = ChannelOf(() => own);
        foreach (var method in RightsTable.MethodsOf("pryv.internal.v1").Where(method => method.Service.Name == "Peer"))
        {
            Assert.Equal(
                (method.Name, StatusCode.PermissionDenied),
                (method.Name, await CallAsync(channel, method.Service.FullName, method.Name, []))
            );
        }

        Assert.Equal(StatusCode.FailedPrecondition, await CallAsync(channel, "pryv.internal.v1.Admission", "Admit", []));
    }

    [Fact]
    public async Task A_probe_and_a_request_that_is_too_large_are_no_faults_of_the_daemon()
    {
        using (var probe = new System.Net.Sockets.TcpClient())
        {
            await probe.ConnectAsync(System.Net.IPEndPoint.Parse(Target.Host.Address));
            await using var tls = new System.Net.Security.SslStream(probe.GetStream(), false, (_, _, _, _) => true);
            await tls.AuthenticateAsClientAsync("n1");
            await tls.WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
            Assert.Equal(0, await tls.ReadAsync(new byte[1]).AsTask().WaitAsync(Within.DefaultTimeout));
        }

        using var channel = ChannelOf(() => _land[1].Session.Identity.Certificate);
        Assert.NotEqual(
            StatusCode.OK,
            await CallAsync(channel, "pryv.internal.v1.Peer", "Hello", new byte[PeerProtocol.MaxMessageBytes + 1])
        );
        foreach (var protocol in new[] { PeerProtocol.Messages, PeerProtocol.Calls, PeerProtocol.Streams })
        {
            using var deadline = new CancellationTokenSource(Within.DefaultTimeout);
            await using var link = (
                await _land[1].Session.Channels.LinkAsync(Target.Session.NodeId, Target.Host.Address, protocol, deadline.Token)
            ).Stream;
            await link.WriteAsync((byte[])[.. BitConverter.GetBytes(PeerProtocol.MaxMessageBytes + 1), 0], deadline.Token);
            Assert.NotEqual(0, await link.ReadAsync(new byte[64], deadline.Token));
        }

        var faults = string.Join('\n', Target.Log.Where(line => line.Contains("xception", StringComparison.Ordinal)));
        Assert.True(faults.Length == 0, faults);
    }

    private async Task<StatusCode> ForwardAsync(Machine from, string method)
    {
        var request = new ForwardRequest { Method = method, Request = InvalidMessage };
        var reply = await from.Session.Forwarding.CallAsync(
            new PeerEndpoint(Target.Session.NodeId, Target.Host.Address),
            request,
            CallDeadline.For(Within.DefaultTimeout, Task.Delay(Timeout.Infinite), CancellationToken.None)
        );
        return (StatusCode)reply.Status;
    }

    private GrpcChannel ChannelOf(Func<X509Certificate2> certificate) =>
        GrpcChannel.ForAddress(
            $"https://{Target.Host.Address}",
            new GrpcChannelOptions
            {
                HttpHandler = GrpcTransport.MutualTls(certificate, (_, _, _, _) => true),
                DisposeHttpClient = true,
                MaxSendMessageSize = null,
            }
        );

    /// <summary>Calls any method with one message and returns its status, or OK once the first response arrives.</summary>
    private static async Task<StatusCode> CallAsync(GrpcChannel channel, string service, string name, byte[] request)
    {
        var bytes = Marshallers.Create<byte[]>(item => item, item => item);
        using var call = channel
            .CreateCallInvoker()
            .AsyncServerStreamingCall(
                new Method<byte[], byte[]>(MethodType.ServerStreaming, service, name, bytes, bytes),
                null,
                TestCalls.WithDeadline,
                request
            );
        try
        {
            await call.ResponseStream.MoveNext(CancellationToken.None);
            return StatusCode.OK;
        }
        catch (RpcException refused)
        {
            return refused.StatusCode;
        }
    }
}
