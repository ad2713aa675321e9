using System.Net;
using Pryvd.Peers.Places;

namespace Pryvd.Tests.Peers.Places;

/// <summary>Tests which of its addresses a machine advertises to its peers.</summary>
public sealed class AddressChoiceTests
{
    private static readonly MachineAddress Loopback = new(IPAddress.Loopback, false, false, true);
    private static readonly MachineAddress Docker = new(IPAddress.Parse("172.17.0.1"), false, true, true);
    private static readonly MachineAddress Card = new(IPAddress.Parse("10.20.0.3"), false, false, true);
    private static readonly MachineAddress WayOut = new(IPAddress.Parse("192.168.1.3"), true, false, true);
    private static readonly MachineAddress SelfMade = new(IPAddress.Parse("169.254.7.7"), false, false, true);

    [Theory]
    [InlineData(null, "10.20.0.3,10.20.0.3", "10.20.0.3")]
    [InlineData("10.20.0.3", "10.20.0.33,10.20.0.33", "10.20.0.33")]
    [InlineData("10.20.0.3", "192.168.1.3,10.20.0.3,192.168.1.3", "10.20.0.3")]
    [InlineData(null, "10.20.0.3,192.168.1.3,192.168.1.3", "192.168.1.3")]
    [InlineData(null, "-,10.20.0.3", "10.20.0.3")]
    [InlineData("::1", "fd00::3", "fd00::3")]
    public void It_is_the_one_that_the_machine_speaks_to_its_peers_from(string? last, string sources, string chosen) =>
        Assert.Equal(chosen, Choose(last, sources, Docker, WayOut));

    /// <summary>The switch or the DHCP server may start after the machine, while container bridges are already up.</summary>
    [Theory]
    [InlineData("-,-")]
    [InlineData("-")]
    public void It_stays_while_there_is_no_way_to_the_peers(string sources) =>
        Assert.Equal("10.20.0.3", Choose("10.20.0.3", sources, Loopback, Docker));

    /// <summary>Peers at 127.0.0.1 are on this machine or are misconfigured. Neither is a reason to advertise loopback.</summary>
    [Fact]
    public void It_is_never_loopback_while_the_machine_has_another() =>
        Assert.Equal("10.20.0.3", Choose("127.0.0.1", "127.0.0.1,127.0.0.1", Loopback, Card));

    [Fact]
    public void A_node_alone_takes_the_one_that_others_are_likeliest_to_reach()
    {
        Assert.Equal("192.168.1.3", Choose(null, "", Loopback, SelfMade, Docker, Card, WayOut));
        Assert.Equal("10.20.0.3", Choose(null, "", Loopback, SelfMade, Docker, Card));
        Assert.Equal("10.20.0.3", Choose(null, "", Docker, Card with { IsUp = false }));
        Assert.Equal("172.17.0.1", Choose(null, "", SelfMade, Docker));
        Assert.Equal("127.0.0.1", Choose(null, "", Loopback));
    }

    [Fact]
    public void A_node_alone_keeps_its_address_among_equals_and_when_only_a_doubtful_one_is_left()
    {
        var second = Card with { Address = IPAddress.Parse("10.30.0.3") };
        Assert.Equal("10.30.0.3", Choose("10.30.0.3", "", Card, second));
        Assert.Equal("10.20.0.3", Choose("10.20.0.3", "", Loopback, Docker, SelfMade));
        Assert.Equal("10.20.0.3", Choose("10.9.9.9", "", Card));
    }

    private static string Choose(string? last, string sources, params MachineAddress[] own) => AddressChoice.Among(
        last is null ? null : IPAddress.Parse(last),
        [.. sources.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(source => source == "-" ? null : IPAddress.Parse(source))],
        () => own).ToString();
}
