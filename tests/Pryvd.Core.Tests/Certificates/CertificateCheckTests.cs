using FsCheck;
using FsCheck.Fluent;
using Pryvd.Model;

namespace Pryvd.Tests.Certificates;

public sealed class CertificateCheckTests
{
    private readonly FakeAuthority _authority = new();

    [Fact]
    public void With_a_DNS_provider_wildcards_and_unreachable_names_get_a_certificate()
    {
        var authority = new FakeAuthority { DnsProvider = "rfc2136-1", NotRouted = ["internal.test", "a.wild.test"] };

        Assert.Equal(["*.wild.test internal.test"], authority.Check("*.wild.test a.wild.test internal.test"));
        Assert.True(authority.IsServed("a.wild.test"));
    }

    [Fact]
    public void A_name_outside_the_zones_of_the_DNS_provider_is_proven_over_HTTP()
    {
        var authority = new FakeAuthority { DnsProvider = "rfc2136-1" };

        Assert.Equal(["shop.test", "shop.test"], authority.Check("shop.test"));
        Assert.True(authority.IsServed("shop.test"));
    }

    [Fact]
    public void Other_settings_of_the_DNS_provider_end_the_backoff()
    {
        var authority = new FakeAuthority
        {
            DnsProvider = "rfc2136-1",
            NotRouted = ["a.test"],
            Refuses = ["a.test"],
        };
        Assert.Contains(Enumerable.Range(0, 10), _ => authority.Check("a.test").Count == 0);
        authority.Refuses = [];
        Assert.Empty(authority.Check("a.test"));

        authority.DnsProvider = "rfc2136-2";

        Assert.Single(authority.Check("a.test"));
    }

    [Fact]
    public void A_certificate_is_renewed_after_two_thirds_of_its_lifetime()
    {
        Assert.Equal([0, 60 * 24, 120 * 24], HoursWithOrders(days: 150).ToList());
    }

    [Fact]
    public void A_refused_name_waits_ever_longer_until_it_reaches_the_proxies()
    {
        (_authority.Refuses, _authority.NotRouted) = (["old.test"], ["old.test"]);

        Assert.Equal([0, 1, 2, 3, 4, 6, 10, 18, 34, 58, 82], HoursWithOrders(days: 4, hosts: "old.test").ToList());

        (_authority.Refuses, _authority.NotRouted) = ([], []);
        Assert.Equal(["shop.test old.test"], _authority.Check(hosts: "old.test"));
        Assert.Empty(_authority.Variable("https.backoff"));
    }

    [Fact]
    public void Previews_never_replace_the_certificate_of_production_and_have_a_weekly_limit()
    {
        var tooLong = $"{new string('a', 60)}.pr-1.test";

        Assert.Equal(["shop.test", tooLong], _authority.Check(previews: tooLong));
        Assert.Equal([$"pr-2.test {tooLong}"], _authority.Check(previews: $"{tooLong} pr-2.test"));
        Assert.Empty(_authority.Check(previews: "pr-2.test pr-3.test"));
        Assert.Equal(["pr-3.test"], _authority.HostsIn(CertificateStatus.Limited));
        Assert.Equal("pr-2.test", _authority.Variable("https.namespaces.hosts"));

        _authority.Now += TimeSpan.FromDays(7);
        Assert.Equal(["pr-2.test pr-3.test"], _authority.Check(previews: "pr-2.test pr-3.test"));
        Assert.Equal(["shop.test", "pr-2.test", "pr-3.test"], _authority.HostsIn(CertificateStatus.Ok));
    }

    [Fact]
    public void A_certificate_has_at_most_100_names()
    {
        var orders = _authority.Check(previews: string.Join(' ', Enumerable.Range(1, 101).Select(number => $"pr-{number}.test")));

        Assert.Equal([1, 100], orders.Select(order => order.Split(' ').Length));
        Assert.Equal(["pr-101.test"], _authority.HostsIn(CertificateStatus.Limited));
    }

    [Fact]
    public void A_wildcard_of_the_cluster_covers_the_previews_directly_below_it()
    {
        Assert.Equal(
            ["*.pr.test shop.test", "b.a.pr.test"],
            _authority.Check(hosts: "*.pr.test", previews: "a.pr.test b.a.pr.test")
        );
        Assert.Contains("a.pr.test", _authority.HostsIn(CertificateStatus.Ok));
    }

    [Fact]
    public void A_route_is_not_requested_if_it_is_a_wildcard_or_leads_elsewhere()
    {
        _authority.NotRouted = ["elsewhere.test"];

        Assert.Equal(["shop.test"], _authority.Check("*.users.test elsewhere.test shop.test"));
        Assert.Equal(["*.users.test"], _authority.HostsIn(CertificateStatus.Wildcard));
        Assert.Equal(["elsewhere.test"], _authority.HostsIn(CertificateStatus.NotRouted));
    }

    [Fact]
    public void A_name_that_is_not_reachable_over_http_is_validated_with_its_wildcard()
    {
        _authority.Check(routes: "", hosts: "internal.test *.internal.test");

        Assert.Equal(2, _authority.HostsIn(CertificateStatus.Ok).Count());
    }

    [Fact]
    public void The_routes_below_a_refused_wildcard_get_a_certificate()
    {
        _authority.Refuses = ["*.shop.test"];

        Assert.Equal(["*.shop.test", "www.shop.test"], _authority.Check("www.shop.test", hosts: "*.shop.test"));
    }

    [Theory]
    [InlineData("new.limited.test", CertificateStatus.Failed)]
    [InlineData("caa.test", CertificateStatus.Refused)]
    public void A_new_name_that_fails_the_whole_order_does_not_prevent_the_renewal(string name, string state)
    {
        _authority.Check();
        _authority.RenewalTime = _authority.Now;

        Assert.Equal([$"shop.test {name}", "shop.test"], _authority.Check(hosts: name));
        Assert.Equal([name], _authority.HostsIn(state));
        Assert.Equal(["shop.test"], _authority.HostsIn(CertificateStatus.Ok));
    }

    [Fact]
    public void An_account_that_the_authority_has_lost_is_registered_again()
    {
        _authority.KnowsAccount = false;

        Assert.Equal(["shop.test", "shop.test"], _authority.Check());
        Assert.True(_authority.IsServed("shop.test"));
    }

    [Fact]
    public void An_accepted_name_is_served_at_every_step_of_the_next_renewal() =>
        Prop.ForAll<byte[]>(RenewWithRefusals).QuickCheckThrowOnFailure();

    /// <summary>The bits of each number choose the names that the authority refuses in one renewal.</summary>
    private static void RenewWithRefusals(byte[] renewals)
    {
        string[] names = ["a.test", "b.test", "c.test", "d.test"];
        string[] accepted = [];
        var authority = new FakeAuthority();
        authority.AfterChange = () => Assert.All(accepted, name => Assert.True(authority.IsServed(name)));
        foreach (var bits in renewals)
        {
            authority.Now += TimeSpan.FromDays(60);
            authority.Refuses = [.. names.Where((_, index) => (bits & (1 << index)) != 0)];

            authority.Check(string.Join(' ', names));

            accepted = [.. names.Except(authority.Refuses)];
            Assert.Equal(accepted, authority.HostsIn(CertificateStatus.Ok));
            authority.AfterChange();
        }
    }

    private IEnumerable<int> HoursWithOrders(int days, string hosts = "")
    {
        for (var hour = 0; hour < days * 24; hour++)
        {
            if (_authority.Check(hosts: hosts).Count > 0)
            {
                yield return hour;
            }

            _authority.Now += TimeSpan.FromHours(1);
        }
    }
}
