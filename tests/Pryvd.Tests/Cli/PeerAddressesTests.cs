using Pryvd.Cli.Setup;
using Pryvd.Hosting;

namespace Pryvd.Tests.Cli;

public sealed class PeerAddressesTests
{
    private static readonly NewNode Other = Machine("address=10.0.0.2", "203.0.113.2");
    private static readonly Dictionary<string, HostAndPort> Members = new() { ["n3"] = new HostAndPort("10.0.0.3", 7411) };

    [Theory]
    [InlineData("address=10.0.0.1", "10.0.0.1", "10.0.0.1")]
    [InlineData("address=10.0.0.1", "203.0.113.1", "10.0.0.1 203.0.113.1")]
    [InlineData("address=10.0.0.2", "203.0.113.1", "203.0.113.1")]
    [InlineData("address=10.0.0.3", "203.0.113.1", "203.0.113.1")]
    [InlineData("address=10.0.0.3\nhost_name=n3", "10.0.0.3", "10.0.0.3")]
    [InlineData("address=10.0.0.1", "203.0.113.2", "10.0.0.1")]
    [InlineData("address=10.0.0.1\nadvertise=\"n1.example\"", "203.0.113.1", "10.0.0.1 n1.example")]
    public void Own_addresses_come_before_public_ones_and_shared_ones_are_not_tried(string facts, string ssh, string expected)
    {
        var node = Machine(facts, ssh);

        Assert.Equal(expected.Split(' '), PeerAddresses.Candidates(node, [node, Other], Members).Select(address => address.Host));
    }

    [Fact]
    public void Only_a_requested_or_translated_address_is_configured()
    {
        var (own, translated) = (new HostAndPort("10.0.0.2", 7411), new HostAndPort("203.0.113.2", 7411));

        Assert.False((Other with { Peer = own }).MustAdvertise);
        Assert.True((Other with { Peer = own, Requested = own }).MustAdvertise);
        Assert.True((Other with { Peer = translated }).MustAdvertise);
        Assert.Equal([translated], PeerAddresses.Candidates(Other with { Requested = translated }, [], Members));
    }

    [Theory]
    [InlineData("10.0.0.1", "", true)]
    [InlineData("203.0.113.1", "", false)]
    [InlineData("10.0.0.1", "advertise=n1.example", false)]
    public void A_machine_in_two_networks_keeps_the_address_that_the_user_gave(string given, string setting, bool isConfigured)
    {
        var facts = $"login_address={given}\naddress=203.0.113.1\naddress=10.0.0.1\ndefault_address=203.0.113.1\n{setting}";
        var node = Machine(facts, given);

        node.Peer = PeerAddresses.Candidates(node, [node, Other], Members)[0];

        Assert.Equal((given, isConfigured), (node.Peer.Host, node.MustAdvertise));
    }

    private static NewNode Machine(string facts, string ssh) =>
        new(null!, "root", new MachineSurvey(facts, DateTimeOffset.UnixEpoch)) { SshAddresses = [ssh] };
}
