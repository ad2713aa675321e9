using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Identity;

namespace Pryvd.Tests.Identity;

/// <summary>Requirement G6: mutual TLS, tested with real handshakes in both directions.</summary>
public sealed class PeerTlsTests : IDisposable
{
    private readonly TestCluster cluster = new(now: DateTimeOffset.UtcNow);
    private readonly List<PeerCheck> rejections = [];

    [Fact]
    public async Task Two_members_authenticate_each_other_over_TLS_1_3()
    {
        using var server = cluster.Node("n1");
        using var client = cluster.Node("n2");

        var outcome = await TlsPair.Connect(Server(server), Client(client, "n1"));

        Assert.Equal(new TlsPair.Outcome(true, SslProtocols.Tls13, true), outcome);
        Assert.Empty(rejections);
    }

    [Fact]
    public async Task An_older_version_of_TLS_is_refused()
    {
        using var server = cluster.Node("n1");
        using var client = cluster.Node("n2");
        var old = Client(client, "n1");
        old.EnabledSslProtocols = SslProtocols.Tls12;

        Assert.False((await TlsPair.Connect(Server(server), old)).Connected);
    }

    [Fact]
    public async Task A_client_refuses_a_server_of_another_authority()
    {
        using var other = new TestCluster(now: DateTimeOffset.UtcNow);
        using var server = other.Node("n1");
        using var client = cluster.Node("n2");

        await AssertRejected(PeerVerdict.UntrustedAuthority, PeerTls.Server(server, other.Peers, _ => { }), Client(client, "n1"));
    }

    [Fact]
    public async Task A_server_refuses_a_client_of_another_authority()
    {
        using var other = new TestCluster(now: DateTimeOffset.UtcNow);
        using var server = cluster.Node("n1");
        using var client = other.Node("n2");

        await AssertRejected(PeerVerdict.UntrustedAuthority, Server(server), ClientThatTrustsAnyServer(client));
    }

    [Fact]
    public async Task A_client_refuses_another_node_than_the_one_it_called()
    {
        using var server = cluster.Node("n3");
        using var client = cluster.Node("n2");

        await AssertRejected(PeerVerdict.WrongNode, Server(server), Client(client, "n1"));
    }

    /// <summary>The clock of either side, or of the node that signed the certificate, may be wrong.</summary>
    [Theory]
    [InlineData(-400)]
    [InlineData(400)]
    [InlineData(-3650)]
    public async Task Members_connect_regardless_of_the_dates_in_their_certificates(int days)
    {
        using var odd = cluster.Node("n1", at: cluster.Clock.GetUtcNow().AddDays(days));
        using var good = cluster.Node("n2");

        Assert.True((await TlsPair.Connect(Server(odd), Client(good, "n1"))).Connected);
        Assert.True((await TlsPair.Connect(Server(good), Client(odd, "n2"))).Connected);
        Assert.Empty(rejections);
    }

    [Fact]
    public async Task A_joiner_accepts_a_future_certificate_but_refuses_an_expired_one_because_it_may_be_revoked()
    {
        using var future = cluster.Node("n1", at: cluster.Clock.GetUtcNow().AddDays(400));
        using var old = cluster.Node("n1", at: cluster.Clock.GetUtcNow().AddDays(-31));
        SslClientAuthenticationOptions Joiner() => PeerTls.Joiner(cluster.Authority.Fingerprint, cluster.Clock, rejections.Add);

        Assert.True((await TlsPair.Connect(Server(future), Joiner())).Connected);
        await AssertRejected(PeerVerdict.Expired, Server(old), Joiner());
        Assert.Contains("Set the clocks", rejections[0].Reason);
    }

    [Fact]
    public async Task A_revoked_certificate_is_refused_both_ways_even_when_it_is_expired_too()
    {
        using var revoked = cluster.Node("n1", at: cluster.Clock.GetUtcNow().AddDays(-2), validity: TimeSpan.FromDays(1));
        using var good = cluster.Node("n2");
        cluster.Revoked.Add(revoked.SerialNumber.ToLowerInvariant());

        await AssertRejected(PeerVerdict.Revoked, Server(revoked), Client(good, "n1"));
        await AssertRejected(PeerVerdict.Revoked, Server(good), ClientThatTrustsAnyServer(revoked));
    }

    [Fact]
    public async Task A_certificate_that_names_another_cluster_is_refused_both_ways()
    {
        using var odd = cluster.CustomCertificate(request =>
            CertificateProfile.AddForNode(request, new CertifiedName("c2", "n1"), cluster.Authority.Certificate)
        );
        using var good = cluster.Node("n2");

        await AssertRejected(PeerVerdict.WrongCluster, Server(odd), Client(good, "n1"));
        await AssertRejected(PeerVerdict.WrongCluster, Server(good), ClientThatTrustsAnyServer(odd));
    }

    [Fact]
    public async Task A_joiner_without_certificate_reaches_the_node_whose_authority_its_token_names()
    {
        using var server = cluster.Node("n1");

        var outcome = await TlsPair.Connect(
            Server(server),
            PeerTls.Joiner(cluster.Authority.Fingerprint, cluster.Clock, rejections.Add)
        );

        Assert.Equal(new TlsPair.Outcome(true, SslProtocols.Tls13, false), outcome);
        Assert.False(cluster.Peers.CheckClient(null).IsMember);
    }

    [Fact]
    public async Task A_joiner_refuses_a_node_of_another_authority_before_it_shows_its_token()
    {
        using var other = new TestCluster(now: DateTimeOffset.UtcNow);
        using var server = other.Node("n1");

        await AssertRejected(
            PeerVerdict.UntrustedAuthority,
            PeerTls.Server(server, other.Peers, _ => { }),
            PeerTls.Joiner(cluster.Authority.Fingerprint, cluster.Clock, rejections.Add)
        );
    }

    [Fact]
    public async Task A_joiner_is_not_fooled_by_a_stranger_that_carries_the_right_authority()
    {
        using var stranger = new TestCluster(now: DateTimeOffset.UtcNow);
        using var server = stranger.CustomCertificate(request =>
            CertificateProfile.AddForNode(request, cluster.Name("n1"), cluster.Authority.Certificate)
        );

        await AssertRejected(
            PeerVerdict.UntrustedAuthority,
            PeerTls.Server(server, stranger.Peers, _ => { }),
            PeerTls.Joiner(cluster.Authority.Fingerprint, cluster.Clock, rejections.Add)
        );
    }

    public void Dispose() => cluster.Dispose();

    private SslServerAuthenticationOptions Server(X509Certificate2 own) => PeerTls.Server(own, cluster.Peers, rejections.Add);

    private SslClientAuthenticationOptions Client(X509Certificate2 own, string expected) =>
        PeerTls.Client(own, cluster.Peers, expected, rejections.Add);

    private static SslClientAuthenticationOptions ClientThatTrustsAnyServer(X509Certificate2 own) =>
        new()
        {
            ClientCertificateContext = SslStreamCertificateContext.Create(own, null, offline: true),
            ApplicationProtocols = [SslApplicationProtocol.Http2],
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        };

    private async Task AssertRejected(
        PeerVerdict verdict,
        SslServerAuthenticationOptions server,
        SslClientAuthenticationOptions client
    )
    {
        rejections.Clear();
        Assert.False((await TlsPair.Connect(server, client)).Connected);
        Assert.Equal(verdict, Assert.Single(rejections).Verdict);
    }
}
