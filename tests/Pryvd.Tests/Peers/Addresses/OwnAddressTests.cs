using System.Net;
using Pryvd.Hosting;
using Pryvd.Peers.Addresses;

namespace Pryvd.Tests.Peers.Addresses;

public sealed class OwnAddressTests
{
    [Fact]
    public async Task A_configured_address_always_wins_and_instances_bind_to_a_specific_local_address()
    {
        var own = Create("0.0.0.0:7411", new HostAndPort("n1.example", 9000));
        own.Restore("10.9.9.9:7411");
        await own.RefreshAsync(["127.0.0.1:7411"]);

        Assert.Equal(("n1.example:9000", "n1.example:9000"), (own.Current, own.AdvertisedFor(IPAddress.Parse("10.0.0.1"))));
        Assert.NotEqual(IPAddress.Any, own.Local);
    }

    [Theory]
    [InlineData("127.0.0.2:7001")]
    [InlineData("[fd00::1]:7001")]
    public async Task A_port_that_is_bound_to_one_address_is_reached_there(string listen)
    {
        var own = Create(listen, null);
        own.Restore("10.9.9.9:7411");
        await own.RefreshAsync(["127.0.0.1:7411"]);

        Assert.Equal((listen, listen), (own.Current, own.AdvertisedFor(IPAddress.Parse("10.0.0.1"))));
    }

    [Fact]
    public void A_peer_is_given_the_source_address_of_the_connection_to_it()
    {
        var own = Create("[::]:7411", null);

        Assert.Equal("10.0.0.1:7411", own.AdvertisedFor(IPAddress.Parse("10.0.0.1")));
        Assert.Equal("[fd00::1]:7411", own.AdvertisedFor(IPAddress.Parse("fd00::1")));
    }

    [Fact]
    public async Task An_unresolvable_peer_name_leaves_the_address_unchanged()
    {
        var own = Create("0.0.0.0:7411", null);
        own.Restore("10.9.9.9:7411");
        await own.RefreshAsync(["n1.invalid:7411"]);

        Assert.Equal("10.9.9.9:7411", own.Current);
    }

    private static OwnAddress Create(string listen, HostAndPort? advertise) =>
        new(
            OptionsValidator.Validate(new Dictionary<string, Setting>(), [], "n1").Options! with
            {
                Listen = IPEndPoint.Parse(listen),
                Advertise = advertise,
            },
            TimeProvider.System
        );
}
