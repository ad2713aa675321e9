using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Pryvd.Identity;
using Pryvd.Membership;

namespace Pryvd.Tests.Api;

/// <summary>
/// G6: certificates are renewed automatically before they expire. A voter can renew its own certificate even after it has
/// expired.
/// </summary>
public sealed class CertificateRenewerTests
{
    [Fact]
    public async Task A_recent_certificate_is_not_renewed()
    {
        await using var node = await TestNode.InitAsync();
        var serial = node.Session.Identity.Certificate.SerialNumber;

        await RenewalOf(node).RenewIfDueAsync();

        Assert.Equal(serial, node.Session.Identity.Certificate.SerialNumber);
    }

    [Fact]
    public async Task A_certificate_with_a_third_of_its_time_left_is_renewed_and_recorded()
    {
        await using var node = await TestNode.InitAsync();
        var before = node.Session.Identity.Certificate;

        node.Clock.Ahead = node.Clock.Passed = TimeSpan.FromDays(21);
        await RenewalOf(node).RenewIfDueAsync();

        var after = node.Session.Identity.Certificate;
        Assert.NotEqual(before.SerialNumber, after.SerialNumber);
        Assert.True(after.NotAfter > before.NotAfter);
        var recorded = node.Session.Store.Read().State.Nodes.FindActive("n1")!.Certificate;
        Assert.Equal(after.SerialNumber.ToLowerInvariant(), recorded.Serial);
    }

    /// <summary>An earlier version issued such certificates while its clock was ahead.</summary>
    [Theory]
    [InlineData(400)]
    [InlineData(-400)]
    public async Task A_certificate_that_is_not_valid_yet_or_no_longer_is_renewed(int days)
    {
        await using var node = await TestNode.InitAsync();
        node.Session.Context.UpdateIdentity(
            node.Session.Identity with
            {
                Certificate = IssuedAt(node, DateTimeOffset.UtcNow.AddDays(days)),
            }
        );

        await RenewalOf(node).RenewIfDueAsync();

        Assert.False(node.Session.Identity.IsRenewalDue(DateTimeOffset.UtcNow));
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task A_clock_that_leaps_ahead_renews_nothing()
    {
        await using var node = await TestNode.InitAsync();
        var serial = node.Session.Identity.Certificate.SerialNumber;

        node.Clock.Ahead = TimeSpan.FromDays(400);
        await Within.UntilAsync(() => node.Session.Time.IsSkewed);
        await RenewalOf(node).RenewIfDueAsync();

        Assert.Equal(serial, node.Session.Identity.Certificate.SerialNumber);
    }

    [Fact]
    [Trait("Length", "Slow")]
    public async Task After_weeks_without_power_the_certificate_is_valid_for_a_machine_that_joins()
    {
        await using var node = await TestNode.InitAsync();

        node.Clock.Ahead = TimeSpan.FromDays(40);
        await Within.UntilAsync(() => node.Session.Time.IsSkewed);
        await RenewalOf(node).RenewIfDueAsync();

        Assert.InRange((node.Session.Identity.Certificate.NotAfter - DateTime.Now).TotalDays, 69, 71);
    }

    private static X509Certificate2 IssuedAt(TestNode node, DateTimeOffset now)
    {
        using var keys = node.Host.IdentityFolder.KeyStore.Load();
        using var authority = ClusterAuthority.Load(node.Session.Identity.Authority.RawData, keys.AuthorityKey);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var issued = authority.Issue(
            NodeCertificateRequest.Create(key),
            node.Session.Identity.Name,
            ClusterAuthority.DefaultValidity,
            now
        );
        return X509CertificateLoader.LoadCertificate(issued.Der).CopyWithPrivateKey(key);
    }

    private static CertificateRenewer RenewalOf(TestNode node) => new(node.Host, node.Session, node.Leader);
}
