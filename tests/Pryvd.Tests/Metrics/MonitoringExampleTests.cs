using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Api;
using Pryvd.Metrics;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Notices;
using Pryvd.Tests.House;
using Pryvd.Tests.Outside;
using Pryvd.Tests.Web;

namespace Pryvd.Tests.Metrics;

/// <summary>V2: examples/monitoring matches the daemon's metrics, and Prometheus accepts both.</summary>
public sealed partial class MonitoringExampleTests(WebNode web) : IClassFixture<WebNode>
{
    private static readonly string Examples = Path.Combine(Repository.Root, "examples/monitoring");

    private static readonly string[] InstanceStates = [.. Enum.GetValues<InstanceState>().Select(state => state.Word()), ComponentMessages.Scheduled, ComponentMessages.Done, ComponentMessages.Unknown];

    /// <summary>Labels that every metric has after Prometheus has scraped it.</summary>
    private static readonly string[] Common = ["datacenter=\"dc1\"", "job=\"pryvd\"", "node=\"n1\""];

    private static readonly string[] CalmStates = ["healthy", "done", "scheduled", "stopped"];

    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("grafana.json")]
    public void An_example_asks_for_figures_and_labels_that_there_are(string file)
    {
        var known = Definitions.OfNode.Concat(Definitions.OfCluster).ToDictionary(figure => figure.Name, figure => figure.Labels);
        var text = File.ReadAllText(Path.Combine(Examples, file)).Replace("\\\"", "\"", StringComparison.Ordinal);

        var asked = Asked().Matches(text);

        Assert.True(asked.Count > 10);
        Assert.All(asked, figure => Assert.Subset(
            known[figure.Groups[1].Value].Append("job").ToHashSet(), Label().Matches(figure.Groups[2].Value).Select(label => label.Groups[1].Value).ToHashSet()));
    }

    /// <summary>An instance that waits for its schedule or was stopped by an operator does not fire an alert.</summary>
    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("grafana.json")]
    public void An_instance_is_unwell_in_every_state_that_the_product_has_but_these(string file)
    {
        var left = Regex.Match(File.ReadAllText(Path.Combine(Examples, file)), @"state!~\\?""([a-z_|]+)").Groups[1].Value.Split('|');

        Assert.Equal(CalmStates, left);
        Assert.Subset(InstanceStates.ToHashSet(), left.ToHashSet());
    }

    /// <summary>Uses promtool to evaluate two hours of samples from a node that is healthy except for one metric.</summary>
    [ProgramFact("promtool")]
    public async Task Each_state_that_the_product_has_calls_people_or_does_not_and_each_alert_has_its_state()
    {
        var well = Figure().Matches(await web.Port.GetStringAsync("metrics")).Select(figure => (Series: SeriesOf(figure.Groups[1].Value, figure.Groups[2].Value), Values: double.Parse(figure.Groups[3].Value, CultureInfo.InvariantCulture).ToString("0.###", CultureInfo.InvariantCulture) + "x120"))
            .Append((Series: SeriesOf("up", ""), Values: "1x120")).ToList();
        var cases = Cases().Prepend(new Case("", "", "", null)).ToList();
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new
            {
                rule_files = new[] { Path.Combine(Examples, "alerts.yml") },
                evaluation_interval = "1m",
                tests = cases.Select(item => new
                {
                    interval = "1m",
                    name = $"{item.Series} {item.Values}",
                    input_series = well.Where(figure => figure.Series != item.Series).Append((Series: item.Series, Values: item.Values)).Where(figure => figure.Values.Length > 0).Select(figure => new { series = figure.Series, values = figure.Values }),
                    promql_expr_test = new[]
                    {
                        new
                        {
                            expr = "count by (alertname) (ALERTS{alertstate=\"firing\"})",
                            eval_time = "90m",
                            exp_samples = item.Alert is null ? [] : new[] { new { labels = $"{{alertname=\"{item.Alert}\"}}", value = 1 } },
                        },
                    },
                }),
            }));
            await OutsideProgram.RunAsync("promtool", ["test", "rules", file]);
        }
        finally
        {
            File.Delete(file);
        }

        Assert.Equal(Alert().Matches(await File.ReadAllTextAsync(Path.Combine(Examples, "alerts.yml"))).Select(alert => alert.Groups[1].Value).Order(), cases.Select(item => item.Alert).OfType<string>().Distinct().Order());
    }

    [ProgramFact("promtool")]
    public async Task Prometheus_takes_configuration_rules_and_figures()
    {
        web.Node.Counts.Started("core");

        Assert.Contains("SUCCESS", await OutsideProgram.RunAsync("promtool", ["check", "config", Path.Combine(Examples, "prometheus.yml")]), StringComparison.Ordinal);
        await OutsideProgram.RunAsync("promtool", ["check", "metrics"], await web.Port.GetStringAsync("metrics"));
    }

    [ProgramFact("promtool")]
    public async Task Prometheus_understands_each_query_of_the_dashboard()
    {
        var queries = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(Examples, "grafana.json"))).RootElement.GetProperty("panels").EnumerateArray()
            .SelectMany(panel => panel.GetProperty("targets").EnumerateArray()).Select(target => target.GetProperty("expr").GetString()).ToList();
        var file = Path.GetTempFileName();
        try
        {
            // Rule files are YAML, and JSON is valid YAML.
            await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new { groups = new[] { new { name = "panels", rules = queries.Select((expr, at) => new { record = $"panel:{at}", expr }) } } }));
            Assert.Contains($"SUCCESS: {queries.Count} rules found", await OutsideProgram.RunAsync("promtool", ["check", "rules", file]), StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>Each case is one metric that differs from a healthy node, with the alert that it should fire.</summary>
    private static IEnumerable<Case> Cases()
    {
        const string always = "1x120";
        return
        [
            .. InstanceStates.Select(state => new Case("pryvd_instances", $"component=\"web\",state=\"{state}\"", always, CalmStates.Contains(state) ? null : "PryvdInstancesAreUnwell")),
            .. Enum.GetValues<NodeState>().Select(state => new Case("pryvd_nodes", $"state=\"{state.Word()}\"", always, state == NodeState.Dead ? "PryvdNodesAreDead" : null)),
            .. Enum.GetValues<UpdateStanding>().Select(state => new Case("pryvd_updates", $"state=\"{state.Word()}\"", always, state is UpdateStanding.Waiting or UpdateStanding.Halted or UpdateStanding.RolledBack ? "PryvdUpdateNeedsAPerson" : null)),
            .. Enum.GetValues<JobState>().Select(state => new Case("pryvd_jobs", $"state=\"{state.Word()}\"", always, state is JobState.Waiting or JobState.Halted ? "PryvdJobNeedsAPerson" : null)),
            .. Enum.GetValues<TroubleKind>().Skip(1).Select(kind => new Case("pryvd_trouble", $"trouble=\"{kind.Word()}\"", always, kind switch
            {
                TroubleKind.DiskFilling => "PryvdDiskIsFillingUp",
                TroubleKind.DiskFull => "PryvdDiskIsFull",
                _ => "PryvdDiskIsSlow",
            })),
            .. NoticeKinds.Words.Select(kind => new Case("pryvd_notices", $"kind=\"{kind}\"", always, "PryvdNeedsALook")),
            new("pryvd_has_leader", "", "0x120", "PryvdHasNoLeader"),
            new("pryvd_has_leader", "node=\"n2\"", "0x120", "PryvdNodeIsCutOff"),
            new("up", "", "0x120", "PryvdDaemonIsDown"),
            new("pryvd_running", "", "0x120", "PryvdNodeHasStopped"),
            new("pryvd_state_age_seconds", "", "0+60x120", "PryvdNodeIsBehind"),
            new("pryvd_runs_failed", "component=\"nightly\"", always, "PryvdRunHasFailed"),
            new("pryvd_runs_failed", "component=\"nightly\"", "0x120", null),
            new("pryvd_instance_starts_total", "component=\"web\"", "0+2x120", "PryvdInstancesRestartOften"),
            new("pryvd_instance_starts_total", "component=\"web\"", "0x60 5x60", null),
            new("pryvd_raft_term", "", "1+1x120", "PryvdLeaderChangesOften"),
            new("pryvd_certificate_expiry_timestamp_seconds", "", "86400x120", "PryvdCertificateExpires"),
        ];
    }

    private static string SeriesOf(string name, string labels) =>
        name.Length == 0 ? "" : $"{name}{{{string.Join(',', labels.Split(',', StringSplitOptions.RemoveEmptyEntries).Concat(Common).DistinctBy(label => label.Split('=')[0]).Order(StringComparer.Ordinal))}}}";

    /// <summary>A test series and its expected alert, which is null if no alert should fire.</summary>
    private sealed record Case(string Name, string Labels, string Values, string? Alert)
    {
        public string Series => SeriesOf(Name, Labels);
    }

    [GeneratedRegex(@"^(\w+)(?:\{(.*)\})? (\S+)$", RegexOptions.Multiline)]
    private static partial Regex Figure();

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();

    [GeneratedRegex(@"\b((?:pryvd|process)_[a-z_]+)(?:\{([^}]*)\})?(?=[^a-z_""])")]
    private static partial Regex Asked();

    [GeneratedRegex(@"(\w+)\s*[=!]")]
    private static partial Regex Label();
}
