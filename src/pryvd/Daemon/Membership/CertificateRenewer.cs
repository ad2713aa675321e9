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

    private readonly AsyncLock _lock = new();

    // One renewal is enough: if it does not help, this node's clock is wrong.
    private bool _hasRenewedForOutage;

    public PeriodicTask Periodic => new("certificate renewal", CheckInterval, _ => RenewIfDueAsync());

    /// <summary>Does nothing until renewal is due. A failed renewal is retried on the next call.</summary>
    internal async Task RenewIfDueAsync()
    {
        using var lockScope = await _lock.AcquireAsync();
        var now = session.Time.Now;
        var clock = host.Clock.GetUtcNow();
        var hasExpiredInOutage =
            !_hasRenewedForOutage
            && clock - now < Health.ClusterTime.MaxOutage
            && session.Identity.Certificate.NotAfter.ToUniversalTime() < clock;
        if (!session.Identity.IsRenewalDue(now) && !hasExpiredInOutage)
        {
            return;
        }

        try
        {
            await RenewAsync();
            _hasRenewedForOutage |= hasExpiredInOutage;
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

    /// <summary>Replaces this node's keys, and gets a certificate from the cluster's current CA.</summary>
    public async Task ReplaceKeysAsync()
    {
        using var lockScope = await _lock.AcquireAsync();
        host.IdentityFolder.ReplaceKeys();
        await RenewAsync();
    }

    /// <summary>Makes this node refuse the certificates of all CAs before the given one.</summary>
    public async Task TrustAsync(byte[] authority)
    {
        using var lockScope = await _lock.AcquireAsync();
        host.IdentityFolder.InstallAuthority(authority);
        session.Context.UpdateIdentity(host.IdentityFolder.Load());
    }

    private async Task RenewAsync()
    {
        using var key = host.IdentityFolder.NextKey();
        using var sealingKey = host.IdentityFolder.SealingKey();
        var request = new RenewRequest
        {
            NodeId = session.NodeId,
            CertificateRequest = ByteString.CopyFrom(NodeCertificateRequest.Create(key)),
            SealingKey = ByteString.CopyFrom(sealingKey.ExportSubjectPublicKeyInfo()),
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
        await session.Channels.RenewAsync(TimeProvider.System, session.Ended);
        host.Logger.LogInformation(
            "The certificate was renewed; it is valid until {NotAfter:u}",
            session.Identity.Certificate.NotAfter.ToUniversalTime()
        );
    }
}
