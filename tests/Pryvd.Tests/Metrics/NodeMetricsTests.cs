using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Metrics;
using Pryvd.Tests.Api;
using Pryvd.Tests.Web;

namespace Pryvd.Tests.Metrics;

/// <summary>V2: the daemon's metrics as Prometheus scrapes them.</summary>
public sealed partial class NodeMetricsTests(WebNode web) : IClassFixture<WebNode>
{
    [Fact]
    public async Task The_port_and_the_socket_serve_node_and_cluster_metrics()
    {
        var put = Commands.ComponentCommandBuilder.Put(Commands.ComponentCommandBuilder.Spec("core", count: 0));
        await Pryvd.Membership.LeaderCalls.ProposeAsync(web.Node.Session, put);
        web.Node.Counts.Started("core");
        web.Node.Counts.Started("deleted");
        web.Node.Counts.Checked("core", passed: false);
        using var reply = await web.Port.GetAsync("metrics");
        var metrics = Read(await reply.Content.ReadAsStringAsync());

        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", reply.Content.Headers.ContentType!.ToString());
        Assert.Equal(1, metrics["pryvd_has_leader{node=\"n1\",datacenter=\"dc1\"}"]);
        Assert.Equal(1, metrics["pryvd_nodes{node=\"n1\",datacenter=\"dc1\",state=\"ready\"}"]);
        Assert.Equal(0, metrics["pryvd_nodes{node=\"n1\",datacenter=\"dc1\",state=\"dead\"}"]);
        Assert.Equal(1, metrics["pryvd_instance_starts_total{node=\"n1\",datacenter=\"dc1\",component=\"core\"}"]);
        Assert.Equal(1, metrics["pryvd_checks_total{node=\"n1\",datacenter=\"dc1\",component=\"core\",result=\"failed\"}"]);
        Assert.DoesNotContain(metrics.Keys, series => series.Contains("\"deleted\"", StringComparison.Ordinal));
        Assert.True(metrics["pryvd_disk_free_bytes{node=\"n1\",datacenter=\"dc1\"}"] > 0);

        // Some metrics appear only with their first sample, which may be taken between two scrapes.
        await Within.UntilAsync(async () => (await ReadNamesAsync(web.Port)).SetEquals(await ReadNamesAsync(web.Socket)));
    }

    [Fact]
    public async Task Writes_are_counted_and_timed()
    {
        var before = await ReadMetricAsync("pryvd_raft_commit_index");

        // A quantile needs at least this many samples.
        for (var i = 0; i < 100; i++)
        {
            await web.Node.Vars.SetVarsAsync(TestCalls.Set("", "timed", $"{i}"), TestCalls.WithDeadline);
        }

        Assert.True(await ReadMetricAsync("pryvd_raft_commit_index") >= before + 100);
        foreach (var name in new[] { "pryvd_raft_write_seconds", "pryvd_raft_flush_seconds", "pryvd_raft_apply_seconds" })
        {
            var metrics = Read(await web.Port.GetStringAsync("metrics"));
            Assert.InRange(metrics[$"{name}{{node=\"n1\",datacenter=\"dc1\",quantile=\"0.99\"}}"], 1e-6, 10);
        }
    }

    [Fact]
    public async Task An_alert_is_a_series_with_its_severity_and_next_command()
    {
        const string key = "pryvd.discovery.hosts";
        await web.Node.Vars.SetVarsAsync(TestCalls.Set("cluster", key, """{"file": "/no/such/file"}"""), TestCalls.WithDeadline);

        await Within.UntilAsync(async () =>
            (await web.Port.GetStringAsync("metrics")).Contains(
                "code=\"discovery_failed\",subject=\"source/hosts\",severity=\"warning\","
                    + $"effect=\"New machines are not discovered.\",command=\"pryvd var get {key}\"}} 1\n",
                StringComparison.Ordinal
            )
        );
        await web.Node.Vars.DeleteVarAsync(new() { Scope = "cluster", Key = key }, TestCalls.WithDeadline);
        await Within.UntilAsync(async () =>
            !(await web.Port.GetStringAsync("metrics")).Contains("discovery_failed", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task A_node_in_no_cluster_says_so()
    {
        await using var alone = await TestNode.StartAsync("n9");
        var metrics = new NodeMetrics(alone.Host, alone.Counts, alone.Statsd).Read();

        Assert.Equal(0, Assert.Single(metrics.Single(metric => metric.Name == "pryvd_running").Samples).Value);
        Assert.DoesNotContain(metrics, metric => metric.Name is "pryvd_has_leader" or "pryvd_nodes");
    }

    [Fact]
    public void Labels_hold_any_text()
    {
        const string hostile = "a\"} 1\nb{c=\"<script>\\ \u202e \t";

        var text = PrometheusText.Format(
            [
                new MetricFamily(
                    "x_total",
                    MetricKind.Counter,
                    "Of\nall.",
                    ["name"],
                    [new MetricSample(double.NaN, hostile), new MetricSample(1e21, "")]
                ),
            ],
            [("node", "n\"1")]
        );

        Assert.Equal(
            "# HELP x_total Of\\nall.\n# TYPE x_total counter\n"
                + "x_total{node=\"n\\\"1\",name=\"a\\\"} 1\\nb{c=\\\"<script>\\\\ \u202e \t\"} NaN\n"
                + "x_total{node=\"n\\\"1\",name=\"\"} 1E+21\n",
            text
        );
    }

    private async Task<double> ReadMetricAsync(string name) =>
        Read(await web.Port.GetStringAsync("metrics")).Single(metric => Name(metric.Key) == name).Value;

    private static async Task<HashSet<string>> ReadNamesAsync(HttpClient client) =>
        [.. Read(await client.GetStringAsync("metrics")).Keys.Select(Name)];

    private static string Name(string series) => series[..series.IndexOf('{', StringComparison.Ordinal)];

    private static Dictionary<string, double> Read(string text) =>
        Line()
            .Matches(text)
            .ToDictionary(
                match => match.Groups[1].Value,
                match => double.Parse(match.Groups[2].Value, CultureInfo.InvariantCulture)
            );

    [GeneratedRegex("^([^#].*}) (.+)$", RegexOptions.Multiline)]
    private static partial Regex Line();
}
