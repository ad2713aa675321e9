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
    public async Task Both_doors_serve_the_figures_of_the_node_and_of_the_cluster()
    {
        web.Node.Counts.Started("core");
        web.Node.Counts.Checked("core", passed: false);
        using var reply = await web.Port.GetAsync("metrics");
        var figures = Read(await reply.Content.ReadAsStringAsync());

        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", reply.Content.Headers.ContentType!.ToString());
        Assert.Equal(1, figures["pryvd_has_leader{node=\"n1\",datacenter=\"dc1\"}"]);
        Assert.Equal(1, figures["pryvd_nodes{node=\"n1\",datacenter=\"dc1\",state=\"ready\"}"]);
        Assert.Equal(0, figures["pryvd_nodes{node=\"n1\",datacenter=\"dc1\",state=\"dead\"}"]);
        Assert.Equal(1, figures["pryvd_instance_starts_total{node=\"n1\",datacenter=\"dc1\",component=\"core\"}"]);
        Assert.Equal(1, figures["pryvd_checks_total{node=\"n1\",datacenter=\"dc1\",component=\"core\",result=\"failed\"}"]);
        Assert.True(figures["pryvd_disk_free_bytes{node=\"n1\",datacenter=\"dc1\"}"] > 0);
        Assert.Equal(figures.Keys.Select(Name).ToHashSet(), Read(await web.Socket.GetStringAsync("metrics")).Keys.Select(Name).ToHashSet());
    }

    [Fact]
    public async Task Writes_are_counted_and_timed()
    {
        var before = await OneAsync("pryvd_raft_commit_index");

        // A quantile needs at least this many samples.
        for (var i = 0; i < 100; i++)
        {
            await web.Node.Vars.SetVarsAsync(Ask.Set("", "timed", $"{i}"), Ask.InTime);
        }

        Assert.True(await OneAsync("pryvd_raft_commit_index") >= before + 100);
        foreach (var name in new[] { "pryvd_raft_write_seconds", "pryvd_raft_flush_seconds", "pryvd_raft_apply_seconds" })
        {
            var figures = Read(await web.Port.GetStringAsync("metrics"));
            Assert.InRange(figures[$"{name}{{node=\"n1\",datacenter=\"dc1\",quantile=\"0.99\"}}"], 1e-6, 10);
        }
    }

    [Fact]
    public async Task A_node_in_no_cluster_says_so()
    {
        await using var alone = await TestNode.StartAsync("n9");
        var figures = new NodeMetrics(alone.Host, alone.Counts, alone.Said).Read();

        Assert.Equal(0, Assert.Single(figures.Single(figure => figure.Name == "pryvd_running").Samples).Value);
        Assert.DoesNotContain(figures, figure => figure.Name is "pryvd_has_leader" or "pryvd_nodes");
    }

    [Fact]
    public void Labels_hold_any_text()
    {
        const string hostile = "a\"} 1\nb{c=\"<script>\\ \u202e \t";

        var text = PrometheusText.Of([new Figure("x_total", FigureKind.Counter, "Of\nall.", ["name"], [new Sample(double.NaN, hostile), new Sample(1e21, "")])], [("node", "n\"1")]);

        Assert.Equal(
            "# HELP x_total Of\\nall.\n# TYPE x_total counter\nx_total{node=\"n\\\"1\",name=\"a\\\"} 1\\nb{c=\\\"<script>\\\\ \u202e \t\"} NaN\nx_total{node=\"n\\\"1\",name=\"\"} 1E+21\n", text);
    }

    private async Task<double> OneAsync(string name) => Read(await web.Port.GetStringAsync("metrics")).Single(figure => Name(figure.Key) == name).Value;

    private static string Name(string series) => series[..series.IndexOf('{', StringComparison.Ordinal)];

    private static Dictionary<string, double> Read(string text) => Line().Matches(text).ToDictionary(match => match.Groups[1].Value, match => double.Parse(match.Groups[2].Value, CultureInfo.InvariantCulture));

    [GeneratedRegex("^([^#].*}) (.+)$", RegexOptions.Multiline)]
    private static partial Regex Line();
}
