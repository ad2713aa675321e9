using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Net;

namespace Pryvd.Membership;

/// <summary>
/// Finds running nodes of a cluster that is believed to be lost. The probe only reads the certificate on each peer port and then
/// aborts the handshake, so it cannot affect the node.
/// </summary>
internal static class SurvivorProbe
{
    private const int MaxParallelProbes = 256;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns a node at whose address the cluster still answers, or null.</summary>
    public static async Task<Node?> FindAsync(ClusterState state, CancellationToken cancel)
    {
        foreach (var nodes in state.Nodes.Active.Chunk(MaxParallelProbes))
        {
            var answers = await Task.WhenAll(nodes.Select(node => ClusterAtAsync(node.Address, cancel)));
            if (Array.IndexOf(answers, state.Cluster!.Id) is >= 0 and var index)
            {
                return nodes[index];
            }
        }

        return null;
    }

    private static async Task<string?> ClusterAtAsync(string address, CancellationToken cancel)
    {
        if (HostAndPort.Parse(address, DaemonOptions.DefaultPeerPort) is not { } peer)
        {
            return null;
        }

        CertifiedName? name = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = peer.Host,
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            RemoteCertificateValidationCallback = (_, certificate, _, _) =>
            {
                var uris = certificate is X509Certificate2 presented ? CertificateProfile.Uris(presented) : [];
                name = uris.Select(CertifiedName.Parse).FirstOrDefault();
                return false;
            },
        };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        deadline.CancelAfter(Timeout);
        try
        {
            using var socket = await TcpDialer.ConnectAsync(peer.Host, peer.Port, deadline.Token);
            await using var tls = new SslStream(new NetworkStream(socket));
            await tls.AuthenticateAsClientAsync(options, deadline.Token);
        }
        catch (Exception failure)
            when (failure is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            // Every probe ends here. The name is set if a node has presented its certificate.
            cancel.ThrowIfCancellationRequested();
        }

        return name?.ClusterId;
    }
}
