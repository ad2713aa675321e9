using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Pryvd.Api;
using Pryvd.Metrics;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Tests.House;
using Pryvd.Tests.Outside;
using Pryvd.Tests.Web;

namespace Pryvd.Tests.Metrics;

/// <summary>V2: examples/monitoring matches the daemon's metrics, and Prometheus accepts both.</summary>
[Trait("Length", "Slow")]
public sealed partial class MonitoringExampleTests(WebNode web) : IClassFixture<WebNode>
{
    private static readonly string Examples = Path.Combine(Repository.Root, "examples/monitoring");

    private static readonly string[] InstanceStates =
    [
        .. Enum.GetValues<InstanceState>().Select(state => state.Word()),
        ComponentMessages.Scheduled,
        ComponentMessages.Done,
        ComponentMessages.Unknown,
    ];

    /// <summary>Labels that every metric has after Prometheus has scraped it.</summary>
    private static readonly string[] CommonLabels = ["datacenter=\"dc1\"", "job=\"pryvd\"", "node=\"n1\""];

    private static readonly string[] NonAlertingStates = ["healthy", "done", "scheduled", "stopped"];

    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("grafana.json")]
    public void An_example_queries_only_existing_metrics_and_labels(string file)
    {
        var known = MetricDefinitions
            .NodeLevel.Concat(MetricDefinitions.ClusterLevel)
            .ToDictionary(metric => metric.Name, metric => metric.Labels);
        var text = File.ReadAllText(Path.Combine(Examples, file)).Replace("\\\"", "\"", StringComparison.Ordinal);

        var selectors = SelectorPattern().Matches(text);

        Assert.True(selectors.Count > 10);
        Assert.All(selectors, metric =>
            Assert.Subset(
                known[metric.Groups[1].Value].Append("job").ToHashSet(),
                Label().Matches(metric.Groups[2].Value).Select(label => label.Groups[1].Value).ToHashSet()
            )
        );
    }

    /// <summary>An instance that waits for its schedule or was stopped by an operator does not fire an alert.</summary>
    [Theory]
    [InlineData("alerts.yml")]
    [InlineData("grafana.json")]
    public void An_example_treats_only_the_non_alerting_states_as_healthy(string file)
    {
        var excluded = Regex
            .Match(File.ReadAllText(Path.Combine(Examples, file)), @"state!~\\?""([a-z_|]+)")
            .Groups[1]
            .Value.Split('|');

        Assert.Equal(NonAlertingStates, excluded);
        Assert.Subset(InstanceStates.ToHashSet(), excluded.ToHashSet());
    }

    /// <summary>Uses promtool to evaluate two hours of samples from a node that is healthy except for one metric.</summary>
    [ProgramFact("promtool")]
    public async Task Each_state_fires_the_expected_alert_and_each_alert_has_a_test_case()
    {
        var healthy = SamplePattern()
            .Matches(await web.Port.GetStringAsync("metrics"))
            .Select(metric =>
                (
                    Series: SeriesOf(metric.Groups[1].Value, metric.Groups[2].Value),
                    Values: double.Parse(metric.Groups[3].Value, CultureInfo.InvariantCulture)
                        .ToString("0.###", CultureInfo.InvariantCulture) + "x120"
                )
            )
            .Append((Series: SeriesOf("up", ""), Values: "1x120"))
            .ToList();
        var cases = Cases().Prepend(new Case("", "", "", null)).ToList();
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(
                file,
                JsonSerializer.Serialize(
                    new
                    {
                        rule_files = new[] { Path.Combine(Examples, "alerts.yml") },
                        evaluation_interval = "1m",
                        tests = cases.Select(item => new
                        {
                            interval = "1m",
                            name = $"{item.Series} {item.Values}",
                            input_series = healthy
                                .Where(metric => metric.Series != item.Series)
                                .Append((Series: item.Series, Values: item.Values))
                                .Where(metric => metric.Values.Length > 0)
                                .Select(metric => new { series = metric.Series, values = metric.Values }),
                            promql_expr_test = new[]
                            {
                                new
                                {
                                    expr = "count by (alertname) (ALERTS{alertstate=\"firing\"})",
                                    eval_time = "90m",
                                    exp_samples = item.Alert is null
                                        ? []
                                        : new[] { new { labels = $"{{alertname=\"{item.Alert}\"}}", value = 1 } },
                                },
                            },
                        }),
                    }
                )
            );
            await OutsideProgram.RunAsync("promtool", ["test", "rules", file]);
        }
        finally
        {
            File.Delete(file);
        }

        Assert.Equal(
            Alert()
                .Matches(await File.ReadAllTextAsync(Path.Combine(Examples, "alerts.yml")))
                .Select(alert => alert.Groups[1].Value)
                .Order(),
            cases.Select(item => item.Alert).OfType<string>().Distinct().Order()
        );
    }

    [ProgramFact("promtool")]
    public async Task Prometheus_accepts_the_configuration_the_rules_and_the_metrics()
    {
        web.Node.Counts.Started("core");

        Assert.Contains(
            "SUCCESS",
            await OutsideProgram.RunAsync("promtool", ["check", "config", Path.Combine(Examples, "prometheus.yml")]),
            StringComparison.Ordinal
        );
        await OutsideProgram.RunAsync("promtool", ["check", "metrics"], await web.Port.GetStringAsync("metrics"));
    }

    [ProgramFact("promtool")]
    public async Task Prometheus_understands_each_query_of_the_dashboard()
    {
        var queries = JsonDocument
            .Parse(await File.ReadAllTextAsync(Path.Combine(Examples, "grafana.json")))
            .RootElement.GetProperty("panels")
            .EnumerateArray()
            .SelectMany(panel => panel.GetProperty("targets").EnumerateArray())
            .Select(target => target.GetProperty("expr").GetString())
            .ToList();
        var file = Path.GetTempFileName();
        try
        {
            // Rule files are YAML, and JSON is valid YAML.
            await File.WriteAllTextAsync(
                file,
                JsonSerializer.Serialize(
                    new
                    {
                        groups = new[]
                        {
                            new { name = "panels", rules = queries.Select((expr, at) => new { record = $"panel:{at}", expr }) },
                        },
                    }
                )
            );
            Assert.Contains(
                $"SUCCESS: {queries.Count} rules found",
                await OutsideProgram.RunAsync("promtool", ["check", "rules", file]),
                StringComparison.Ordinal
            );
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
            .. InstanceStates.Select(state => new Case(
                "pryvd_instances",
                $"component=\"web\",state=\"{state}\"",
                always,
                NonAlertingStates.Contains(state) ? null : "PryvdInstancesAreUnwell"
            )),
            .. Enum.GetValues<NodeState>()
                .Select(state => new Case(
                    "pryvd_nodes",
                    $"state=\"{state.Word()}\"",
                    always,
                    state == NodeState.Dead ? "PryvdNodesAreDead" : null
                )),
            .. Enum.GetValues<UpdatePhase>()
                .Select(state => new Case(
                    "pryvd_updates",
                    $"state=\"{state.Word()}\"",
                    always,
                    state is UpdatePhase.Waiting or UpdatePhase.Halted or UpdatePhase.RolledBack
                        ? "PryvdUpdateNeedsAPerson"
                        : null
                )),
            .. Enum.GetValues<JobState>()
                .Select(state => new Case(
                    "pryvd_jobs",
                    $"state=\"{state.Word()}\"",
                    always,
                    state is JobState.Waiting or JobState.Halted ? "PryvdJobNeedsAPerson" : null
                )),
            .. Enum.GetValues<NodeConditionKind>()
                .Skip(1)
                .Select(kind => new Case(
                    "pryvd_trouble",
                    $"trouble=\"{kind.Word()}\"",
                    always,
                    kind switch
                    {
                        NodeConditionKind.DiskFilling => "PryvdDiskIsFillingUp",
                        NodeConditionKind.DiskFull => "PryvdDiskIsFull",
                        _ => "PryvdDiskIsSlow",
                    }
                )),
            .. NoticeKinds.AllNames.Select(kind => new Case("pryvd_notices", $"kind=\"{kind}\"", always, "PryvdNeedsALook")),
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

    private static string SeriesOf(string name, string labels)
    {
        // The value of a label can contain commas.
        var all = Regex
            .Matches(labels, @"\w+=""(?:\\.|[^""\\])*""")
            .Select(label => label.Value)
            .Concat(CommonLabels)
            .DistinctBy(label => label.Split('=')[0])
            .Order(StringComparer.Ordinal);
        return name.Length == 0 ? "" : $"{name}{{{string.Join(',', all)}}}";
    }

    /// <summary>A test series and its expected alert, which is null if no alert should fire.</summary>
    private sealed record Case(string Name, string Labels, string Values, string? Alert)
    {
        public string Series => SeriesOf(Name, Labels);
    }

    [GeneratedRegex(@"^(\w+)(?:\{(.*)\})? (\S+)$", RegexOptions.Multiline)]
    private static partial Regex SamplePattern();

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Alert();

    [GeneratedRegex(@"\b((?:pryvd|process)_[a-z_]+)(?:\{([^}]*)\})?(?=[^a-z_""])")]
    private static partial Regex SelectorPattern();

    [GeneratedRegex(@"(\w+)\s*[=!]")]
    private static partial Regex Label();
}
