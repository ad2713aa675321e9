using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Pryvd.Identity;

/// <summary>
/// TLS settings for connections between nodes. Only TLS 1.3 is allowed. Session resumption is off, because a session could
/// outlast the revocation of a certificate. Peers are identified by certificate and never by host name, because
/// SocketsHttpHandler overwrites TargetHost with the URI's host.
/// </summary>
public static class PeerTls
{
    private static readonly ConditionalWeakTable<X509Certificate2, SslStreamCertificateContext> _contexts = [];

    /// <summary>
    /// TLS options for the port on which other nodes connect. A client certificate is requested but optional, because joining
    /// nodes have none. Every call must therefore check the certificate again with <see cref="PeerCertificates.CheckClient"/>.
    /// </summary>
    /// <param name="own">This node's certificate with its key.</param>
    /// <param name="onRejected">Called for each rejected peer, for the security log.</param>
    public static SslServerAuthenticationOptions Server(
        X509Certificate2 own,
        PeerCertificates peers,
        Action<PeerCheck> onRejected
    ) =>
        new()
        {
            ServerCertificateContext = ContextOf(own),
            ClientCertificateRequired = true,
            EnabledSslProtocols = SslProtocols.Tls13,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = TrustNothing(),
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            AllowRenegotiation = false,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                Decide(
                    peers.CheckClient(certificate as X509Certificate2),
                    c => c.IsMember || c.Verdict == PeerVerdict.Missing,
                    onRejected
                ),
        };

    /// <summary>Options for calls from one member to another.</summary>
    /// <param name="own">This node's certificate with its key.</param>
    /// <param name="expectedNode">The expected node id, or null if any member is acceptable.</param>
    /// <param name="onRejected">Called for each rejected peer, so that the caller can report more than "handshake failed".</param>
    /// <param name="protocol">The ALPN protocol; HTTP/2 by default.</param>
    public static SslClientAuthenticationOptions Client(
        X509Certificate2 own,
        PeerCertificates peers,
        string? expectedNode,
        Action<PeerCheck> onRejected,
        SslApplicationProtocol? protocol = null
    )
    {
        var options = ClientBase(certificate =>
            Decide(peers.CheckServer(certificate, expectedNode), c => c.IsMember, onRejected)
        );
        options.ClientCertificateContext = ContextOf(own);
        options.ApplicationProtocols = protocol is { } other ? [other] : options.ApplicationProtocols;
        return options;
    }

    /// <summary>
    /// Options for a joining node, which has no certificate yet and verifies the server by the token's fingerprint.
    /// </summary>
    public static SslClientAuthenticationOptions Joiner(
        AuthorityFingerprint authority,
        TimeProvider clock,
        Action<PeerCheck> onRejected
    ) =>
        ClientBase(certificate =>
            Decide(PinnedAuthority.CheckServer(certificate, authority, clock), c => c.IsMember, onRejected)
        );

    private static SslClientAuthenticationOptions ClientBase(Func<X509Certificate2?, bool> accept) =>
        new()
        {
            EnabledSslProtocols = SslProtocols.Tls13,
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
            CertificateChainPolicy = TrustNothing(),
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            AllowRenegotiation = false,
            AllowTlsResume = false,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => accept(certificate as X509Certificate2),
        };

    private static bool Decide(PeerCheck check, Func<PeerCheck, bool> isAcceptable, Action<PeerCheck> onRejected)
    {
        if (isAcceptable(check))
        {
            return true;
        }

        onRejected(check);
        return false;
    }

    /// <summary>
    /// pryvd validates peers itself, and ignores the chain that .NET builds. By default, .NET would load the system's trust store
    /// for that chain, and download the issuer from any URL that a stranger's certificate names.
    /// </summary>
    internal static X509ChainPolicy TrustNothing() =>
        new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };

    // Creates the certificate context in offline mode, so that .NET does not search the network for issuer certificates.
    internal static SslStreamCertificateContext ContextOf(X509Certificate2 own) =>
        _contexts.GetValue(own, certificate =>
            SslStreamCertificateContext.Create(certificate, additionalCertificates: null, offline: true)
        );
}
