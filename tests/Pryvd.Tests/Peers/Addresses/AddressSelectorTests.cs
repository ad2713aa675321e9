using System.Net;
using Pryvd.Peers.Addresses;

namespace Pryvd.Tests.Peers.Addresses;

/// <summary>Tests which of its addresses a machine advertises to its peers.</summary>
public sealed class AddressSelectorTests
{
    private static readonly MachineAddress Loopback = new(IPAddress.Loopback, false, false, true);
    private static readonly MachineAddress Docker = new(IPAddress.Parse("172.17.0.1"), false, true, true);
    private static readonly MachineAddress Ethernet = new(IPAddress.Parse("10.20.0.3"), false, false, true);
    private static readonly MachineAddress DefaultRoute = new(IPAddress.Parse("192.168.1.3"), true, false, true);
    private static readonly MachineAddress LinkLocal = new(IPAddress.Parse("169.254.7.7"), false, false, true);

    [Theory]
    [InlineData(null, "10.20.0.3,10.20.0.3", "10.20.0.3")]
    [InlineData("10.20.0.3", "10.20.0.33,10.20.0.33", "10.20.0.33")]
    [InlineData("10.20.0.3", "192.168.1.3,10.20.0.3,192.168.1.3", "10.20.0.3")]
    [InlineData(null, "10.20.0.3,192.168.1.3,192.168.1.3", "192.168.1.3")]
    [InlineData(null, "-,10.20.0.3", "10.20.0.3")]
    [InlineData("::1", "fd00::3", "fd00::3")]
    public void The_source_address_of_the_route_to_the_peers_is_chosen(string? last, string sources, string chosen) =>
        Assert.Equal(chosen, Choose(last, sources, Docker, DefaultRoute));

    /// <summary>The switch or the DHCP server may start after the machine, while container bridges are already up.</summary>
    [Theory]
    [InlineData("-,-")]
    [InlineData("-")]
    public void The_address_is_kept_while_there_is_no_route_to_the_peers(string sources) =>
        Assert.Equal("10.20.0.3", Choose("10.20.0.3", sources, Loopback, Docker));

    /// <summary>Peers at 127.0.0.1 are on this machine or are misconfigured. Neither is a reason to advertise loopback.</summary>
    [Fact]
    public void Loopback_is_never_chosen_while_the_machine_has_another_address() =>
        Assert.Equal("10.20.0.3", Choose("127.0.0.1", "127.0.0.1,127.0.0.1", Loopback, Ethernet));

    [Fact]
    public void A_node_without_peers_chooses_the_address_most_likely_to_be_reachable()
    {
        Assert.Equal("192.168.1.3", Choose(null, "", Loopback, LinkLocal, Docker, Ethernet, DefaultRoute));
        Assert.Equal("10.20.0.3", Choose(null, "", Loopback, LinkLocal, Docker, Ethernet));
        Assert.Equal("10.20.0.3", Choose(null, "", Docker, Ethernet with { IsUp = false }));
        Assert.Equal("172.17.0.1", Choose(null, "", LinkLocal, Docker));
        Assert.Equal("127.0.0.1", Choose(null, "", Loopback));
    }

    [Fact]
    public void A_node_alone_keeps_its_address_among_equals_and_when_only_a_doubtful_one_is_left()
    {
        var second = Ethernet with { Address = IPAddress.Parse("10.30.0.3") };
        Assert.Equal("10.30.0.3", Choose("10.30.0.3", "", Ethernet, second));
        Assert.Equal("10.20.0.3", Choose("10.20.0.3", "", Loopback, Docker, LinkLocal));
        Assert.Equal("10.20.0.3", Choose("10.9.9.9", "", Ethernet));
    }

    private static string Choose(string? last, string sources, params MachineAddress[] own) =>
        AddressSelector
            .Select(
                last is null ? null : IPAddress.Parse(last),
                [
                    .. sources
                        .Split(',', StringSplitOptions.RemoveEmptyEntries)
                        .Select(source => source == "-" ? null : IPAddress.Parse(source)),
                ],
                () => own
            )
            .ToString();
}
