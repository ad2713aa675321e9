using System.Net;
using System.Text;
using Pryvd.Agent.Traffic;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Tests.Commands;
using Pryvd.Tests.Planning;

namespace Pryvd.Tests.Agent.Traffic;

/// <summary>T3: tests the parsing and aggregation of a proxy's access log lines.</summary>
public sealed class TrafficTests
{
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch.AddDays(20_000));

    [Fact]
    public void T3_a_line_of_nginx_is_understood()
    {
        var line = Parse(
            """{"time":1734.5,"host":"core.example","upstream":"10.0.0.1:80, [::1]:8001","status":502,"bytes":1234,"seconds":0.25,"more":{"a":[1]}}"""
        );
        Assert.Equal(
            new AccessLine("core.example", "[::1]:8001", 502, 1234, 0.25, 1734.5) { FirstUpstream = "10.0.0.1:80" },
            line
        );
        Assert.Equal(200, Parse("""{"status":"200","host":["a"],"bytes":-5,"seconds":"soon"}""")!.Value.Status);
    }

    [Theory]
    [InlineData("")]
    [InlineData("10.0.0.1 - - GET / 200")]
    [InlineData("[200]")]
    [InlineData("{}")]
    [InlineData("{\"status\":200")]
    [InlineData("{\"status\":200,\"host\":\"\\ud800\"}")]
    [InlineData("{\"status\":1e999}")]
    public void T3_a_malformed_line_is_ignored(string line) => Assert.Null(Parse(line));

    [Fact]
    public void T3_rates_are_those_of_the_last_minute_and_totals_keep_all()
    {
        var stats = new TrafficStats(_clock);
        var key = new TrafficStats.Key("proxy/0", "core.example", "core/0");
        _clock.Advance(TimeSpan.FromSeconds(60));
        for (var i = 0; i < 100; i++)
        {
            stats.Add(key, new AccessLine("", "", i < 10 ? 500 : 200, 1_000, i < 98 ? 0.010 : 2, 0));
        }

        // This line is read an hour late, as after downtime of the daemon.
        stats.Add(key, new AccessLine("", "", 200, 1_000, 0.010, _clock.GetUtcNow().AddHours(-1).ToUnixTimeSeconds()));
        _clock.Advance(TimeSpan.FromSeconds(10));
        var traffic = Assert.Single(stats.Read());
        Assert.Equal((101, 10, 101_000), (traffic.Requests, traffic.Errors, traffic.Bytes));
        Assert.Equal((10, 1, 10_000), (traffic.RequestRate, traffic.ErrorRate, traffic.ByteRate));
        Assert.InRange(traffic.MedianSeconds, 0.010, 0.012);
        Assert.InRange(traffic.SlowSeconds, 2, 2.4);
        var (host, median, late, slow) = Assert.Single(stats.Latencies());
        Assert.Equal(
            ("core.example", traffic.MedianSeconds, traffic.LateSeconds, traffic.SlowSeconds),
            (host, median, late, slow)
        );

        _clock.Advance(TimeSpan.FromSeconds(60));
        traffic = Assert.Single(stats.Read());
        Assert.Equal((101, 0, 0), (traffic.Requests, traffic.RequestRate, traffic.SlowSeconds));
        Assert.Empty(stats.Latencies());
    }

    [Theory]
    [InlineData("10.1.2.3", "web/0")]
    [InlineData("N1.example", "web/0")]
    [InlineData("n1", "web/0")]
    [InlineData("10.1.2.4", "")]
    public void T3_an_instance_is_known_by_every_name_and_address_of_its_node(string upstream, string instance)
    {
        var world = new PlanWorld();
        world.AddNode("n1", new NodeCapacity(1_000, 1_000), host: "n1.example");
        world.PutComponent(
            ComponentCommandBuilder.Spec("web", 1, new PortSpec("http", 8000)) with
            {
                Routes = [new RouteSpec("web.example", "http")],
            }
        );
        world.Settle();

        var names = new TrafficNames(
            world.State,
            new Dictionary<string, IPAddress> { ["n1.example"] = IPAddress.Parse("10.1.2.3") }
        );

        Assert.Equal(instance, names.Instance($"{upstream}:8000"));
    }

    [Fact]
    public void T3_a_million_hosts_take_the_space_of_a_thousand()
    {
        var stats = new TrafficStats(_clock);
        for (var i = 0; i < 1_000_000; i++)
        {
            stats.Add(new TrafficStats.Key("proxy/0", $"h{i}", ""), new AccessLine("", "", 200, 0, 0, 0));
        }

        var traffic = stats.Read();
        Assert.InRange(traffic.Count, TrafficStats.MaxSeries, TrafficStats.MaxSeries + 1);
        Assert.Equal(1_000_000, traffic.Sum(item => item.Requests));
        stats.RetainProxies(new HashSet<string>());
        Assert.Empty(stats.Read());
    }

    private static AccessLine? Parse(string line) => AccessLine.Parse(Encoding.UTF8.GetBytes(line));
}
