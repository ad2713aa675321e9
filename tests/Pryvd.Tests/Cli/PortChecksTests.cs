using Pryvd.Cli.Setup;

namespace Pryvd.Tests.Cli;

public sealed class PortChecksTests
{
    private const string Nginx = """listener=tcp 0.0.0.0:80 users:(("nginx",pid=9,fd=5),("nginx",pid=8,fd=5))""";
    private const string Ufw = "ufw=Status: active Default: deny (incoming), allow (outgoing) 22/tcp ALLOW IN Anywhere";

    private static readonly NodeRequirements Everything = new(HasNetwork: true, [80, 443], HasNameServer: true);

    [Theory]
    [InlineData(Nginx, "nginx listens on port 80,")]
    [InlineData(Nginx + "\n" + """listener=tcp [::]:443 users:(("nginx",pid=9,fd=6))""", "nginx listens on port 80 and 443,")]
    [InlineData("listener=tcp 127.0.0.1:443", "another program listens on port 443,")]
    [InlineData("""listener=udp 10.0.0.1:53 users:(("named",pid=9,fd=6))""", "named listens on port 53,")]
    [InlineData(Ufw, "'ufw allow 7411/udp && ufw allow 7411/tcp && ufw allow 80/tcp && ufw allow 443/tcp && ufw allow 53/tcp")]
    [InlineData("default_zone=public\nactive_zones=public   interfaces: eth0", "--add-port=7411/tcp && ")]
    public void A_taken_port_or_a_closed_firewall_stops_the_setup(string facts, string expected)
    {
        Assert.Contains(expected, Assert.Single(PortChecks.Problems(Survey(facts), Everything)), StringComparison.Ordinal);
        Assert.Empty(PortChecks.Problems(Survey(facts), NodeRequirements.None));
    }

    [Theory]
    [InlineData("""listener=udp 127.0.0.53%lo:53 users:(("systemd-resolve",pid=9,fd=6))""")]
    [InlineData("""listener=udp 10.89.0.1:53 users:(("aardvark-dns",pid=9,fd=6))""")]
    [InlineData("listener=udp *:443\nlistener=tcp *:8080")]
    [InlineData(Nginx + "\n" + """status={"cluster_id": "one"}""")]
    [InlineData(Ufw + " Anywhere on pryvd+ ALLOW IN Anywhere")]
    [InlineData("ufw=Status: inactive")]
    public void Other_listeners_and_open_firewalls_are_no_obstacle(string facts)
    {
        Assert.Empty(PortChecks.Problems(Survey(facts), Everything));
        Assert.Empty(PortChecks.Warnings(Survey(facts), NodeRequirements.None));
    }

    [Fact]
    public void A_web_server_is_a_warning_only_while_the_cluster_has_no_proxy()
    {
        var behind = Everything with { ProxyPorts = [8080, 8443] };

        Assert.Single(PortChecks.Warnings(Survey(Nginx), NodeRequirements.None));
        Assert.Empty(PortChecks.Warnings(Survey(Nginx), Everything.ForWitness));
        Assert.Empty(PortChecks.Warnings(Survey(Nginx), behind).Concat(PortChecks.Problems(Survey(Nginx), behind)));
    }

    private static MachineSurvey Survey(string facts) => new($"address=10.0.0.1\n{facts}", DateTimeOffset.UnixEpoch);
}
