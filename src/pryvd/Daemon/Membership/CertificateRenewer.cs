using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>Renews this node's certificate before it expires. The leader signs the new certificate.</summary>
internal sealed class CertificateRenewer(NodeHost host, ClusterSession session, LeaderCalls leader)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public PeriodicTask Periodic => new("certificate renewal", CheckInterval, _ => RenewIfDueAsync());

    /// <summary>Does nothing until renewal is due. A failed renewal is retried on the next call.</summary>
    internal async Task RenewIfDueAsync()
    {
        var now = session.Time.Now;
        if (!session.Identity.IsRenewalDue(now))
        {
            return;
        }

        try
        {
            using var key = host.IdentityFolder.NextKey();
            var request = new RenewRequest
            {
                NodeId = session.NodeId,
                CertificateRequest = ByteString.CopyFrom(NodeCertificateRequest.Create(key)),
                SealingKey = ByteString.CopyFrom(session.Identity.SealingPublicKey),
            };
            var reply = await leader.CallAsync<RenewReply>(
                "/pryv.internal.v1.Peer/Renew",
                request,
                new Model.Actor(session.NodeName, -1, 0),
                DateTime.UtcNow + RequestTimeout,
                CancellationToken.None
            );
            host.IdentityFolder.InstallRenewed(reply.Certificate.ToByteArray());
            session.Context.UpdateIdentity(host.IdentityFolder.Load());
            session.Channels.Renew();
            host.Logger.LogInformation(
                "The certificate was renewed; it is valid until {NotAfter:u}",
                session.Identity.Certificate.NotAfter.ToUniversalTime()
            );
        }
        catch (Exception failure) when (failure is RpcException or IdentityException)
        {
            host.Logger.LogWarning(
                "The certificate, valid until {NotAfter:u}, could not be renewed yet: {Reason}",
                session.Identity.Certificate.NotAfter.ToUniversalTime(),
                failure.Message
            );
        }
    }
}
