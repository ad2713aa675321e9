using System.Diagnostics;
using Pryv.Consensus.Runner;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Sessions;
using static Pryvd.Metrics.MetricDefinition;

namespace Pryvd.Metrics;

/// <summary>
/// Defines all metrics of the daemon. The values come from this node's own data, so collecting them never waits for another node.
/// </summary>
internal static class MetricDefinitions
{
    private const int MaxAlerts = 200;

    private static readonly Lazy<DateTime> Started = new(() =>
    {
        using var self = Process.GetCurrentProcess();
        return self.StartTime;
    });

    public static readonly IReadOnlyList<MetricDefinition> NodeLevel =
    [
        Gauge("pryvd_info", "Always 1. The labels give the daemon version and the cluster name.", ["version", "cluster"], s =>
            [new MetricSample(1, LocalNodeInfo.Version, s.Session?.Identity.Cluster.ClusterName ?? "")]
        ),
        Gauge(
            "pryvd_running",
            "1 if the node is running in a cluster. 0 if it is in no cluster or has stopped; pryvd status shows why.",
            s => s.Host.Phase == NodePhase.Running ? 1 : 0
        ),
        InCluster("pryvd_has_leader", "Whether the node can reach a leader that accepts writes.", s =>
            NodeStatus.HasQuorum(s) ? 1 : 0
        ),
        InCluster("pryvd_is_leader", "Whether the node is the leader.", s => s.Leads ? 1 : 0),
        InCluster(
            "pryvd_state_age_seconds",
            "Time since the node was last up to date with the committed log. A growing value means that the node is lagging.",
            s => s.Age?.TotalSeconds
        ),
        InCluster("pryvd_raft_term", "Current Raft term. Increases by one or more with each election.", s => s.Term.Value),
        InCluster(
            "pryvd_raft_commit_index",
            "Index of the newest log entry that the node knows to be committed. The rate of this metric is the number "
                + "of writes per second.",
            s => s.Commit.Value
        ),
        InCluster("pryvd_raft_applied_index", "Index of the newest log entry applied to the node's state.", s =>
            s.Store.Applied.Value
        ),
        Durations(
            "pryvd_raft_write_seconds",
            "Write latency on the leader, from arrival to result. The quantiles of all Raft metrics cover the last 512 "
                + "samples and appear after 100 samples.",
            s => s.Leads ? s.Runner.WriteSamples : null
        ),
        Durations(
            "pryvd_raft_flush_seconds",
            "Time to flush log entries to the node's disk. The leader needs one flush for each batch of writes.",
            s => s.Runner.FlushSamples
        ),
        Durations("pryvd_raft_apply_seconds", "Time to apply a batch of committed entries to the state.", s =>
            s.Runner.ApplySamples
        ),
        Durations("pryvd_raft_round_trip_seconds", "Round-trip time of the leader's heartbeats.", s =>
            s.Leads ? s.Runner.RoundTripSamples : null
        ),
        Gauge(
            "pryvd_certificate_expiry_timestamp_seconds",
            "When the node's certificate expires. It is renewed when a third of its lifetime remains.",
            s => s.Host.Identity is { } identity ? new DateTimeOffset(identity.Certificate.NotAfter).ToUnixTimeSeconds() : null
        ),
        Gauge("pryvd_disk_free_bytes", "Free space on the disk of the data folder.", s =>
            new DriveInfo(s.Host.Folder.Path).AvailableFreeSpace
        ),
        Gauge("pryvd_disk_size_bytes", "Size of the disk of the data folder.", s => new DriveInfo(s.Host.Folder.Path).TotalSize),
        Gauge(
            "pryvd_trouble",
            "Whether the node has the condition disk_filling, disk_full or disk_slow: 1 if it does, otherwise 0. pryvd "
                + "status shows details.",
            ["trouble"],
            s =>
                Enum.GetValues<NodeConditionKind>()
                    .Skip(1)
                    .Select(kind => new MetricSample(s.Host.Condition?.Kind == kind ? 1 : 0, kind.Word()))
        ),
        Counter("pryvd_instance_starts_total", "Starts of instances on the node, restarts included.", ["component"], s =>
            s.Counts.Read().Select(count => new MetricSample(count.Starts, count.Component))
        ),
        Counter(
            "pryvd_checks_total",
            "Checks of instances on the node, by their result: passed or failed.",
            ["component", "result"],
            s =>
                s.Counts.Read()
                    .SelectMany(count =>
                        new MetricSample[]
                        {
                            new(count.Passed, count.Component, "passed"),
                            new(count.Failed, count.Component, "failed"),
                        }
                    )
        ),
        Gauge(
            "pryvd_standby_timestamp_seconds",
            "Snapshot time of each standby on the node, by instance. 0 until the standby is complete.",
            ["instance"],
            s =>
                s.Host.Workloads.ReadStandbys()
                    .Select(standby => new MetricSample(standby.Value.SnapshotTimeMs / 1_000, $"{standby.Key}"))
        ),
        Gauge(
            "pryvd_standby_unprotected_seconds",
            "Time since the continuous standby of each instance on the node was last in sync. 0 while it is.",
            ["instance"],
            s => (s.Session?.Unprotected ?? []).Select(item => new MetricSample(item.Current.TotalSeconds, $"{item.Instance}"))
        ),
        Counter(
            "pryvd_standby_behind_seconds_total",
            "Time for which the continuous standby of each instance on the node was not in sync.",
            ["instance"],
            s => (s.Session?.Unprotected ?? []).Select(item => new MetricSample(item.Total.TotalSeconds, $"{item.Instance}"))
        ),
        Counter(
            "pryvd_standby_waits_total",
            "Calls and batches of packets that have waited for the continuous standby. The kind is `call` or `packet`.",
            ["instance", "kind"],
            s => (s.Session?.StandbyWaits ?? []).Select(item => new MetricSample(item.Count, $"{item.Instance}", item.Kind))
        ),
        Counter("pryvd_standby_wait_seconds_total", "Time for which they have waited.", ["instance", "kind"], s =>
            (s.Session?.StandbyWaits ?? []).Select(item => new MetricSample(item.Seconds, $"{item.Instance}", item.Kind))
        ),
        Gauge(
            "pryvd_replica_replay_lag_seconds",
            "How long ago each follower on the node received the oldest log record that it has not replayed.",
            ["instance"],
            s => s.Host.Workloads.ReadReplayLags().Select(lag => new MetricSample(lag.Value.Age.TotalSeconds, $"{lag.Key}"))
        ),
        Gauge(
            "pryvd_replica_replay_lag_bytes",
            "The log that each follower on the node has received but not replayed.",
            ["instance"],
            s => s.Host.Workloads.ReadReplayLags().Select(lag => new MetricSample(lag.Value.Bytes, $"{lag.Key}"))
        ),
        Counter(
            "pryvd_traffic_requests_total",
            "Requests forwarded by proxies on the node, by route, instance and result. The result is done, or failed "
                + "for status 500 or higher.",
            ["host", "instance", "result"],
            s =>
                Traffic(s)
                    .SelectMany(entry =>
                        new MetricSample[]
                        {
                            new(entry.Requests - entry.Errors, entry.Host, entry.Instance, "done"),
                            new(entry.Errors, entry.Host, entry.Instance, "failed"),
                        }
                    )
        ),
        Counter("pryvd_traffic_bytes_total", "Bytes that proxies on the node sent to clients.", ["host", "instance"], s =>
            Traffic(s).Select(entry => new MetricSample(entry.Bytes, entry.Host, entry.Instance))
        ),
        new(
            "pryvd_traffic_seconds",
            MetricKind.Quantiles,
            "Request latency over the last minute: 50th, 95th and 99th percentile.",
            ["host", "instance", "quantile"],
            LatencyQuantiles
        ),
        Counter("pryvd_statsd_lines_total", "StatsD lines received from instances, by result: taken or refused.", ["result"], s =>
            [new(s.Statsd.Lines.Taken, "taken"), new(s.Statsd.Lines.Refused, "refused")]
        ),
        Counter("process_cpu_seconds_total", "CPU time of the daemon, excluding its instances.", [], _ =>
            [new MetricSample(Environment.CpuUsage.TotalTime.TotalSeconds)]
        ),
        Gauge("process_resident_memory_bytes", "Memory of the daemon.", _ => Environment.WorkingSet),
        Gauge("process_start_time_seconds", "When the daemon was started.", _ =>
            new DateTimeOffset(Started.Value).ToUnixTimeSeconds()
        ),
    ];

    public static readonly IReadOnlyList<MetricDefinition> ClusterLevel =
    [
        Gauge("pryvd_nodes", "Nodes by state.", ["state"], s =>
            CountByState<NodeState>(
                state => state != NodeState.Decommissioned,
                state => state.Word(),
                s.State.Nodes.Active.Select(node => node.State)
            )
        ),
        Gauge("pryvd_instances", "Instances by state, as in docs/reference/components.md.", ["component", "state"], Instances),
        Gauge(
            "pryvd_updates",
            "Components that are updating, restarting, waiting, paused, halted, rolling_back or rolled_back.",
            ["state"],
            Updates
        ),
        Gauge("pryvd_runs_failed", "Instances whose last scheduled run failed.", ["component"], s =>
            Scheduled(s)
                .Select(entry => new MetricSample(
                    entry.Instances.Count(assignment => assignment.Runs is [.., { Failure.Length: > 0 }]),
                    entry.Component
                ))
        ),
        Gauge(
            "pryvd_run_timestamp_seconds",
            "When a scheduled run last finished, by result: done or failed.",
            ["component", "result"],
            s =>
                Runs(s)
                    .GroupBy(run => (run.Component, Result: run.Run.Failure.Length > 0 ? "failed" : "done"))
                    .Select(runs => new MetricSample(runs.Max(run => run.Run.EndMs) / 1_000, runs.Key.Component, runs.Key.Result))
        ),
        Gauge("pryvd_run_seconds", "Duration of the last scheduled run.", ["component"], s =>
            Runs(s)
                .GroupBy(run => run.Component)
                .Select(runs => runs.MaxBy(run => run.Run.EndMs))
                .Select(last => new MetricSample((last.Run.EndMs - last.Run.StartMs) / 1_000d, last.Component))
        ),
        Gauge(
            "pryvd_notices",
            "Number of alerts by kind. An alert is a problem in pryvd status that needs an operator.",
            ["kind"],
            s =>
                CountByState<NoticeKind>(
                    _ => true,
                    kind => kind.Word(),
                    s.Alerts.Where(notice => notice.Severity != AlertSeverity.Info).Select(notice => notice.Kind)
                )
        ),
        Gauge(
            "pryvd_alerts",
            "Always 1. One series for each of the 200 worst alerts that pryvd status shows.",
            ["code", "subject", "severity", "effect", "command"],
            s =>
                WorstAlerts(s)
                    .Select(alert => new MetricSample(
                        1,
                        alert.Code.Name,
                        alert.Subject,
                        alert.Severity.Word(),
                        alert.Effect,
                        alert.Command
                    ))
        ),
        Gauge("pryvd_alert_start_time_seconds", "When each active alert began, in Unix time.", ["code", "subject"], s =>
            WorstAlerts(s)
                .Where(alert => alert.SinceMs > 0)
                .Select(alert => new MetricSample(alert.SinceMs / 1_000d, alert.Code.Name, alert.Subject))
        ),
        Gauge("pryvd_jobs", "Unfinished jobs by state. Waiting or halted jobs need an operator.", ["state"], s =>
            CountByState<JobState>(
                state => state < JobState.Done,
                state => state.Word(),
                s.State.Jobs.Values.Select(job => job.State)
            )
        ),
    ];

    private static IEnumerable<Notice> WorstAlerts(MetricSource source) =>
        source.Alerts.DistinctBy(alert => (alert.Code, alert.Subject)).Take(MaxAlerts);

    /// <summary>
    /// Sums the request counts by route and instance, because two proxies on a node may forward to the same instance.
    /// </summary>
    private static IEnumerable<(string Host, string Instance, long Requests, long Errors, long Bytes)> Traffic(
        MetricSource source
    ) =>
        source
            .Host.Workloads.ReadTraffic()
            .GroupBy(item => (item.Host, item.Instance))
            .Select(group =>
                (
                    group.Key.Host,
                    group.Key.Instance,
                    group.Sum(item => item.Requests),
                    group.Sum(item => item.Errors),
                    group.Sum(item => item.Bytes)
                )
            );

    private static IEnumerable<MetricSample> LatencyQuantiles(MetricSource source) =>
        source
            .Host.Workloads.ReadTraffic()
            .Where(item => item.MedianSeconds > 0)
            .GroupBy(item => (item.Host, item.Instance))
            .SelectMany(group =>
                new MetricSample[]
                {
                    new(group.Max(item => item.MedianSeconds), group.Key.Host, group.Key.Instance, "0.5"),
                    new(group.Max(item => item.LateSeconds), group.Key.Host, group.Key.Instance, "0.95"),
                    new(group.Max(item => item.SlowSeconds), group.Key.Host, group.Key.Instance, "0.99"),
                }
            );

    private static IEnumerable<(string Component, IReadOnlyList<Assignment> Instances)> Scheduled(MetricSource source) =>
        from component in source.State.Running.Components.Values
        where component.Spec.Schedule is not null
        select (component.Name, (IReadOnlyList<Assignment>)[.. source.State.Running.Assignments.ForComponent(component.Name)]);

    private static IEnumerable<(string Component, PastRun Run)> Runs(MetricSource source) =>
        Scheduled(source)
            .SelectMany(entry => entry.Instances.SelectMany(assignment => assignment.Runs).Select(run => (entry.Component, run)));

    private static IEnumerable<MetricSample> Instances(MetricSource source) =>
        from component in source.State.Running.Components.Values
        from state in ComponentMessages
            .StatesOf(source.State, component)
            .CountBy(word => word)
            .OrderBy(state => state.Key, StringComparer.Ordinal)
        select new MetricSample(state.Value, component.Name, state.Key);

    private static IEnumerable<MetricSample> Updates(MetricSource source)
    {
        var counts = source
            .State.Running.Components.Values.CountBy(component => UpdateProgress.From(source.State, component).Phase)
            .ToDictionary();
        return Enum.GetValues<UpdatePhase>()
            .Skip(1)
            .Select(phase => new MetricSample(counts.GetValueOrDefault(phase), phase.Word()));
    }

    /// <summary>
    /// Returns a sample for every state, including those with a count of zero, because an alert on a missing series would never
    /// fire.
    /// </summary>
    private static IEnumerable<MetricSample> CountByState<T>(Func<T, bool> counts, Func<T, string> word, IEnumerable<T> items)
        where T : struct, Enum
    {
        var found = items.CountBy(item => item).ToDictionary();
        return Enum.GetValues<T>().Where(counts).Select(state => new MetricSample(found.GetValueOrDefault(state), word(state)));
    }
}

/// <summary>Describes a metric of the daemon and how to read it. metrics.md is generated from these definitions.</summary>
internal sealed record MetricDefinition(
    string Name,
    MetricKind Kind,
    string Help,
    IReadOnlyList<string> Labels,
    Func<MetricSource, IEnumerable<MetricSample>> Read
)
{
    private static readonly (double Share, string Word)[] Quantiles = [(0.5, "0.5"), (0.99, "0.99")];

    public static MetricDefinition Gauge(string name, string help, Func<MetricSource, double?> read) =>
        new(name, MetricKind.Gauge, help, [], source => One(read(source)));

    public static MetricDefinition Gauge(
        string name,
        string help,
        string[] labels,
        Func<MetricSource, IEnumerable<MetricSample>> read
    ) => new(name, MetricKind.Gauge, help, labels, read);

    public static MetricDefinition Counter(
        string name,
        string help,
        string[] labels,
        Func<MetricSource, IEnumerable<MetricSample>> read
    ) => new(name, MetricKind.Counter, help, labels, read);

    /// <summary>Defines a metric that exists only while the node is in a cluster.</summary>
    public static MetricDefinition InCluster(string name, string help, Func<ClusterSession, double?> read) =>
        Gauge(name, help, source => source.Session is { } session ? read(session) : null);

    /// <summary>
    /// Defines a metric with quantiles of a duration, in seconds. Only Raft members report it, and only once there are enough
    /// samples.
    /// </summary>
    public static MetricDefinition Durations(string name, string help, Func<MemberSession, Samples?> read) =>
        new(name, MetricKind.Quantiles, help, ["quantile"], source =>
            source.Session is MemberSession member && read(member) is { } samples
                ? Quantiles
                    .Select(quantile => new MetricSample(samples.Percentile(quantile.Share) / 1_000, quantile.Word))
                    .Where(sample => sample.Value > 0)
                : []
        );

    public MetricFamily Collect(MetricSource source) => new(Name, Kind, Help, Labels, [.. Read(source)]);

    private static IEnumerable<MetricSample> One(double? value) => value is { } known ? [new MetricSample(known)] : [];
}
