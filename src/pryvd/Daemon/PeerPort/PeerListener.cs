using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Pryvd.Agent.Artifacts;
using Pryvd.Api;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Operations.Work;
using Pryvd.Peers;
using Pryvd.Rpc;

namespace Pryvd.PeerPort;

/// <summary>
/// Listens on the peer port. The port is bound at startup so that conflicts are detected early, but connections are accepted only
/// once the node has a certificate.
/// </summary>
internal static class PeerListener
{
    /// <param name="api">Serves the connection of a client that has logged in with a credential.</param>
    /// <exception cref="StartupException">The port cannot be bound.</exception>
    public static async Task<WebApplication> StartAsync(
        IPEndPoint listen,
        NodeHost host,
        LeaderCalls leader,
        ArtifactStore artifacts,
        StreamServer streams,
        NodeHealth health,
        Serilog.ILogger log,
        ConnectionDelegate api
    )
    {
        var access = new PeerAccess(host);
        var links = new LinkListener(
            host.Logger,
            new Dictionary<SslApplicationProtocol, Func<ConnectionContext, ILinkHandler>>
            {
                [PeerProtocol.Messages] = connection => new MessageLink(host, access, connection),
                [PeerProtocol.Calls] = connection => new ForwardedCallHandler(host, leader, access, connection),
                [PeerProtocol.Streams] = connection => new StreamLink(streams, access, connection),
                [PeerProtocol.Spares] = connection => new SpareLink(host, access, connection),
                [Credential.Protocol] = connection => new ClientLink(new Logins(host), api, new AuditLog(host, log), connection),
            }
        );
        var builder = GrpcApp.CreateBuilder(log, StoreFaults.ToRpcException, PeerProtocol.MaxMessageBytes);
        builder
            .Services.AddGrpcService(new PeerService(host, leader, artifacts, access))
            .AddGrpcService(new AdmissionService(host, leader))
            .AddGrpcService(health.Service);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = 10_000;
            EndPoint[] addresses = [listen, new UnixDomainSocketEndPoint(PeerProtocol.LocalPortOf(host.CloneDetector.RunId))];
            foreach (var address in addresses)
            {
                kestrel.Listen(address, endpoint =>
                    endpoint
                        .UseHttps(
                            new TlsHandshakeCallbackOptions
                            {
                                OnConnection = _ => ValueTask.FromResult(ServerOptions(host)),
                                HandshakeTimeout = TimeSpan.FromSeconds(10),
                            }
                        )
                        .Use(links.Dispatch)
                );
            }
        });
        var app = builder.BuildGrpcApp();
        try
        {
            await app.StartAsync();
            return app;
        }
        catch (IOException failure)
        {
            await app.DisposeAsync();
            throw new StartupException(
                $"The peer port {listen} cannot be bound: {failure.Message} Stop the process that uses the port, or choose another port with --listen.",
                failure
            );
        }
    }

    /// <summary>
    /// The handshake accepts any certificate, or none. <see cref="PeerAccess"/> checks each call and explains a rejection.
    /// </summary>
    private static SslServerAuthenticationOptions ServerOptions(NodeHost host)
    {
        var identity = host.Identity
            ?? throw new AuthenticationException("This node has no certificate yet; it belongs to no cluster.");
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = PeerTls.ContextOf(identity.Certificate),
            ClientCertificateRequired = true,
            ApplicationProtocols =
            [
                SslApplicationProtocol.Http2,
                PeerProtocol.Messages,
                PeerProtocol.Calls,
                PeerProtocol.Streams,
                PeerProtocol.Spares,
                Credential.Protocol,
            ],
            EnabledSslProtocols = SslProtocols.Tls13,
            CertificateChainPolicy = PeerTls.TrustNothing(),
            AllowRenegotiation = false,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        };
    }
}
