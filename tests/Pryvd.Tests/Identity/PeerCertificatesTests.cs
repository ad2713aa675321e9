using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Identity;

namespace Pryvd.Tests.Identity;

public sealed class PeerCertificatesTests : IDisposable
{
    private readonly TestCluster cluster = new();

    [Fact]
    public void A_members_certificate_is_accepted_with_its_name_and_serial()
    {
        using var certificate = cluster.Node("n1");
        var check = cluster.Peers.CheckClient(certificate);

        Assert.True(check.IsMember);
        Assert.Equal(cluster.Name("n1"), check.Name);
        Assert.Equal(certificate.SerialNumber.ToLowerInvariant(), check.Serial);
    }

    [Theory]
    [InlineData(1970)]
    [InlineData(2000)]
    [InlineData(2060)]
    public void A_cluster_created_with_a_wrong_clock_issues_valid_certificates_once_the_clock_is_right(int year)
    {
        using var skewed = new TestCluster(now: new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero));
        using var certificate = skewed.Node("n1", at: TestCluster.Start);

        Assert.True(skewed.Peers.CheckClient(certificate).IsMember);
        Assert.Equal(TestCluster.Start.AddDays(30), certificate.NotAfter.ToUniversalTime());
    }

    [Fact]
    public void A_server_only_certificate_is_refused_for_a_client()
    {
        using var certificate = cluster.CustomCertificate(request =>
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(CertificateProfile.ServerUse)], false))
        );

        Assert.Equal(PeerVerdict.WrongUse, cluster.Peers.CheckClient(certificate).Verdict);
        Assert.Equal(PeerVerdict.Nameless, cluster.Peers.CheckServer(certificate, null).Verdict);
    }

    [Fact]
    public void The_CA_certificate_is_not_accepted_as_a_peer() =>
        Assert.False(cluster.Peers.CheckClient(cluster.Authority.Certificate).IsMember);

    [Fact]
    public void A_self_signed_certificate_with_a_members_name_is_refused()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(cluster.Authority.Certificate.SubjectName, key, HashAlgorithmName.SHA256);
        CertificateProfile.AddForNode(request, cluster.Name("n1"), cluster.Authority.Certificate);
        using var certificate = request.CreateSelfSigned(TestCluster.Start, TestCluster.Start.AddDays(1));

        Assert.Equal(PeerVerdict.UntrustedAuthority, cluster.Peers.CheckClient(certificate).Verdict);
    }

    [Fact]
    public void A_node_cannot_issue_certificates()
    {
        using var node = cluster.Node("n1");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=n2", key, HashAlgorithmName.SHA256);
        CertificateProfile.AddForNode(request, cluster.Name("n2"), cluster.Authority.Certificate);
        using var nodeKey = node.GetECDsaPrivateKey()!;
        using var certificate = request.Create(
            node.SubjectName,
            X509SignatureGenerator.CreateForECDsa(nodeKey),
            TestCluster.Start,
            TestCluster.Start.AddDays(1),
            [9]
        );

        Assert.Equal(PeerVerdict.UntrustedAuthority, cluster.Peers.CheckClient(certificate).Verdict);
    }

    [Fact]
    public void A_rejection_explains_the_reason()
    {
        using var certificate = cluster.Node("n1");
        cluster.Revoked.Add(certificate.SerialNumber.ToLowerInvariant());

        var reason = cluster.Peers.CheckClient(certificate).Reason;

        Assert.Contains(certificate.SerialNumber.ToLowerInvariant(), reason);
        Assert.Contains("must join again with a new token", reason);
    }

    public void Dispose() => cluster.Dispose();
}
