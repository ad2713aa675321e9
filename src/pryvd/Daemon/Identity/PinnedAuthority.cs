using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>
/// Lets a joining node verify the server using only the join token. The server's certificate embeds the CA certificate, whose
/// fingerprint must match the token. The usual peer checks follow. Expired certificates are rejected too: a joining node has no
/// revocation list, so a removed node could otherwise pose as the cluster and steal tokens forever.
/// </summary>
public static class PinnedAuthority
{
    public static PeerCheck CheckServer(X509Certificate2? certificate, AuthorityFingerprint expected, TimeProvider clock)
    {
        if (certificate is null)
        {
            return new PeerCheck(
                PeerVerdict.Missing,
                null,
                null,
                "The peer presented no certificate; is this the peer port of a pryvd node?"
            );
        }

        using var authority = AuthorityLineage.FindIssuer(certificate, expected);
        return authority is null
            ? new PeerCheck(
                PeerVerdict.UntrustedAuthority,
                null,
                CertificateProfile.SerialOf(certificate),
                "The peer's CA does not match the token; the token is for another cluster, or the connection is being intercepted."
            )
            : CheckExpiry(
                certificate,
                new PeerCertificates(authority, _ => false).CheckServer(certificate, null),
                clock.GetUtcNow()
            );
    }

    private static PeerCheck CheckExpiry(X509Certificate2 certificate, PeerCheck check, DateTimeOffset now) =>
        check.IsMember && certificate.NotAfter.ToUniversalTime() < now
            ? check with
            {
                Verdict = PeerVerdict.Expired,
                Reason =
                    $"The peer's certificate {check.Serial} expired at {certificate.NotAfter.ToUniversalTime():u} and "
                    + $"this node's time is {now:u}. If the cluster was switched off for weeks, it renews its certificates within a "
                    + "minute after it has started; join then. Set the clocks of both nodes if they are wrong, or join through another node.",
            }
            : check;
}
