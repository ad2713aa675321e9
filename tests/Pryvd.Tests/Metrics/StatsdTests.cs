using System.Net;
using System.Net.Sockets;
using Pryvd.Metrics;
using Pryvd.Metrics.Statsd;
using Pryvd.Model.Components;
using Pryvd.Tests.Api;
using Pryvd.Tests.Outside;

namespace Pryvd.Tests.Metrics;

/// <summary>
/// V2: StatsD metrics from instances are served with the instance's name, and no input line can break the metrics page.
/// </summary>
public sealed class StatsdTests
{
    private static readonly InstanceId Core = new("core", 0);
    private static readonly IReadOnlyList<(string, string)> Common = [("node", "n1")];

    private readonly StatsdSeries _series = new();

    [Theory]
    [InlineData("requests:2|c", "requests_total", 2)]
    [InlineData("requests_total:2|c|@0.1", "requests_total", 20)]
    [InlineData("api.v1-requests:1|c|#zone:a", "api_v1_requests_total", 1)]
    [InlineData("queue:7.5|g", "queue", 7.5)]
    [InlineData("queue:-2|g", "queue", -2)]
    [InlineData("answer:250|ms", "answer_seconds_sum", 0.25)]
    [InlineData("answer:250|ms|@0.5", "answer_seconds_count", 2)]
    [InlineData("size:12|h", "size_sum", 12)]
    [InlineData("2xx:1|c\r", "_2xx_total", 1)]
    [InlineData("size:21:43:1657|d", "size_count", 3)]
    [InlineData("size:21:43:1657|d|#path:/users", "size_sum", 1721)]
    [InlineData("answer:250:750|ms|@0.5", "answer_seconds_sum", 2)]
    [InlineData("requests:2:3|c", "requests_total", 5)]
    [InlineData("queue:9:7:+1:-3|g", "queue", 5)]
    [InlineData("queue:+4:-1|g", "queue", 3)]
    public void A_line_becomes_a_metric_with_its_unit(string line, string name, double value)
    {
        Send(Core, line);

        var metric = _series.Read().Single(metric => metric.Name == name);
        Assert.Equal(value, Assert.Single(metric.Samples).Value, 9);
        Assert.Equal(["core/0", "core"], metric.Samples[0].Labels.Take(2));
    }

    [Theory]
    [InlineData("")]
    [InlineData("x")]
    [InlineData(":1|c")]
    [InlineData("x:1")]
    [InlineData("x:|c")]
    [InlineData("x:one|c")]
    [InlineData("x:1:|d")]
    [InlineData("x:y:1|d")]
    [InlineData("x:NaN|g")]
    [InlineData("x:1e300|g")]
    [InlineData("x:-1|c")]
    [InlineData("x:1|c|@0")]
    [InlineData("x:user7|s")]
    [InlineData("_e{5,4}:title|text")]
    [InlineData("pryvd.running:0|g")]
    public void An_invalid_line_is_counted_as_refused(string line)
    {
        Send(Core, line);

        Assert.Empty(_series.Read());
        Assert.Equal((0, 1), _series.Lines);
    }

    [Fact]
    public void Counters_add_up_and_gauges_can_be_shifted()
    {
        Send(Core, "a:1|c", "a:2|c", "g:5|g", "g:+3|g", "g:-1|g");

        Assert.Equal([3, 7], _series.Read().Select(metric => Assert.Single(metric.Samples).Value));
    }

    [Fact]
    public void The_series_limit_of_one_instance_does_not_affect_others()
    {
        Send(Core, [.. Enumerable.Range(0, StatsdSeries.MaxSeriesPerInstance + 10).Select(number => $"x{number}:1|g")]);
        Send(new InstanceId("core", 1), "y:1|g");

        Assert.Equal(StatsdSeries.MaxSeriesPerInstance + 1, _series.Read().Sum(metric => metric.Samples.Count));
        Assert.Equal(10, _series.Lines.Refused);
        _series.RetainOnly(new HashSet<InstanceId> { new("core", 1) });
        Assert.Equal("y", Assert.Single(_series.Read()).Name);
    }

    /// <summary>Covers names that collide, conflicting metric types, and labels with special characters.</summary>
    [ProgramFact("promtool")]
    public async Task Prometheus_can_read_the_page_whatever_instances_send()
    {
        Send(
            Core,
            "x.total:1|c",
            "x_total:1|g",
            "x-total:1|c|#a:\"} 1,b:\\,node:evil,__name__:evil,instance:evil,d-e:\u202e<b>,empty:",
            "x:1|c|#a:\n",
            "café:1|g",
            "a:b:c:1|g"
        );
        Send(new InstanceId("core", 1), "x_total:9|g", "x_total:8|g|#zone:b");

        var text = PrometheusText.Format(_series.Read(), Common);

        var series = text.Split('\n')
            .Where(line => line.Length > 0 && line[0] != '#')
            .Select(line => line[..line.LastIndexOf(' ')])
            .ToList();
        Assert.Equal(series.Count, series.Distinct().Count());
        Assert.DoesNotContain("evil", text, StringComparison.Ordinal);
        await OutsideProgram.RunAsync("sh", ["-c", "promtool check metrics; test $? != 1"], text);
    }

    [ProgramFact("promtool")]
    public async Task Promtool_has_no_complaint_about_quantiles_and_timers()
    {
        await using var node = await TestNode.InitAsync();
        Send(Core, "answer:250|ms", "size:12|h", "orders:1|c");
        foreach (var number in Enumerable.Range(0, 110))
        {
            await node.Vars.SetVarsAsync(TestCalls.Set("", "timed", $"{number}"), TestCalls.WithDeadline);
        }

        var text = PrometheusText.Format(new NodeMetrics(node.Host, node.Counts, _series).Read(), Common);

        Assert.Contains("# TYPE pryvd_raft_write_seconds summary", text, StringComparison.Ordinal);
        Assert.Contains("# TYPE answer_seconds summary", text, StringComparison.Ordinal);
        await OutsideProgram.RunAsync("promtool", ["check", "metrics"], text);
    }

    [Fact]
    public async Task A_line_is_attributed_to_the_instance_whose_address_it_was_sent_to()
    {
        await using var node = await TestNode.InitAsync();
        var port = FreePort();
        await using var listening = StatsdListener.Open(port, node.Host, _series);
        using var client = new UdpClient(AddressFamily.InterNetwork);

        var core = new IPEndPoint(IPAddress.Parse(StatsdAddress.For(Core)), port);

        // No instance runs on this node yet, so the lines cannot be attributed and are refused.
        await client.SendAsync("a:1|c\nb:1|c"u8.ToArray(), core);
        await Within.UntilAsync(() => _series.Lines.Refused == 2);
        await HealthyInstance.PutAsync(node, "core", "", 21_000);
        await client.SendAsync("a:1|c\n\xff|||\nb:1|c"u8.ToArray(), core);
        await client.SendAsync("a:1|c"u8.ToArray(), new IPEndPoint(IPAddress.Loopback, port));
        await Within.UntilAsync(() => _series.Lines == (2, 4));

        Assert.All(_series.Read(), metric => Assert.Equal(["core/0", "core"], Assert.Single(metric.Samples).Labels));

        Assert.Throws<Pryvd.Hosting.StartupException>(() => StatsdListener.Open(port, node.Host, _series));
    }

    [Fact]
    public void Each_instance_has_an_address_of_its_own()
    {
        var addresses = Enumerable
            .Range(0, 100)
            .SelectMany(ordinal =>
                new[] { "core", "registry", "a" }.Select(name => StatsdAddress.For(new InstanceId(name, ordinal)))
            )
            .ToList();

        Assert.Equal(addresses.Count, addresses.Distinct().Count());
        Assert.All(addresses, address => Assert.Matches(@"^127\.[1-9]\d*\.\d+\.\d+$", address));
    }

    private static int FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    private void Send(InstanceId instance, params string[] lines)
    {
        foreach (var line in lines)
        {
            _series.Record(instance, StatsdLine.Parse(line));
        }
    }
}
