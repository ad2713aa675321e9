using System.Net;
using Pryvd.Guard.Containers;

namespace Pryvd.Tests.Guard;

public sealed class SubnetsTests
{
    [Theory]
    [InlineData("172.18.0.0/16", 256)]
    [InlineData("192.168.240.0/20", 16)]
    [InlineData("10.89.3.0/24", 1)]
    [InlineData("10.89.3.64/26", 1)]
    public void A_block_is_used_up_without_an_overlap(string text, int expected)
    {
        var block = IPNetwork.Parse(text);
        var used = new List<IPNetwork>();
        while (Subnets.FindFree([block], used)?.Subnet is { } subnet)
        {
            Assert.True(block.Contains(subnet.BaseAddress) && subnet.PrefixLength >= block.PrefixLength);
            Assert.DoesNotContain(used, other => other.Contains(subnet.BaseAddress));
            used.Add(subnet);
        }

        Assert.Equal(expected, used.Count);
    }

    [Fact]
    public void Smaller_and_larger_foreign_networks_are_avoided()
    {
        IPNetwork[] used = [IPNetwork.Parse("172.18.0.0/23"), IPNetwork.Parse("172.18.2.128/28"), IPNetwork.Parse("fd00::/64")];

        Assert.Equal("172.18.3.0/24", $"{Subnets.FindFree([IPNetwork.Parse("172.18.0.0/16")], used)?.Subnet}");
    }

    [Fact]
    public void Only_default_routes_decide_the_MTU()
    {
        string[] routes =
        [
            "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT",
            "ens4\t00000000\t0100800A\t0003\t0\t0\t100\t00000000\t0\t0\t0",
            "pryvd0\t0000D20A\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0",
        ];

        Assert.Equal(["ens4"], NetworkMtu.DefaultRouteInterfaces(routes));
    }
}
