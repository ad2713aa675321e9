using System.Globalization;
using Pryvd.Model.Components;

namespace Pryvd.Model;

/// <summary>
/// Defines one setting: its key, default and valid range. A rule may change only with a new cluster version, or nodes of
/// different versions would accept different commands.
/// </summary>
public sealed record SettingRule(string Key, long Default, long Minimum, long Maximum, bool OddOnly = false)
{
    private const long WeekMs = 7 * 24 * 3_600_000L;

    public static readonly SettingRule EventsMaxCount = new("pryvd.events.max_count", 100_000, 10, 1_000_000);

    public static readonly SettingRule EventsMaxAgeHours = new("pryvd.events.max_age_hours", 168, 1, 720);

    public static readonly SettingRule AuditMaxAgeDays = new("pryvd.audit.max_age_days", 365, 1, 3_650);

    public static readonly SettingRule Voters = new("pryvd.voters", 3, 3, 5, OddOnly: true);

    public static readonly SettingRule Members = new("pryvd.members", 9, 3, 9);

    /// <summary>
    /// The setting for the Raft heartbeat interval. If it is not set, the interval is derived from the election timeout
    /// (<see cref="Settings.HeartbeatMs"/>). The default given here is the lower bound for that derived interval.
    /// </summary>
    public static readonly SettingRule HeartbeatMs = new("pryvd.raft.heartbeat_ms", 50, 10, 5_000)
    {
        DefaultText = "a third of pryvd.raft.election_ms, from 50 to 100",
    };

    public static readonly SettingRule ElectionMs = new("pryvd.raft.election_ms", 300, 100, 60_000);

    public static readonly SettingRule HistoryMaxVersions = new("pryvd.history.max_versions", 100, 1, 1_000);

    public static readonly SettingRule DeadTimeoutMs = new("pryvd.dead_timeout_ms", 5_000, 1_000, 120_000);

    public static readonly SettingRule PortsFirst = new("pryvd.ports.first", 20_000, 1_024, 65_535);

    public static readonly SettingRule PortsLast = new("pryvd.ports.last", 29_999, 1_024, 65_535);

    public static readonly SettingRule FailoverParallel = new("pryvd.failover.parallel", 10, 1, 1_000);

    public static readonly SettingRule ComponentVersions = new("pryvd.component.max_versions", 10, 2, 100);

    /// <summary>How long a deleted component can be restored with its data.</summary>
    public static readonly SettingRule DeletedHours = new("pryvd.component.deleted_hours", 168, 1, 87_600);

    /// <summary>
    /// How long a node retains the old data of instances that failed over to other nodes. 0 retains the data forever, which is
    /// the default because the data may have writes that nobody has looked at.
    /// </summary>
    public static readonly SettingRule OrphanedDataHours = new("pryvd.left_data_hours", 0, 0, 87_600);

    /// <summary>
    /// Nodes that have been dead for this many minutes are removed from the cluster (retired). 0 disables this.
    /// </summary>
    public static readonly SettingRule RetireAfterMinutes = new("pryvd.retire_after_minutes", 0, 0, 525_600);

    /// <summary>Minutes after which a dead node is retired if its discovery source no longer lists it. 0 disables this.</summary>
    public static readonly SettingRule RetireMissingAfterMinutes = new("pryvd.retire_missing_after_minutes", 0, 0, 525_600);

    /// <summary>
    /// Maximum number of users per hour whose data is moved off nodes that are short of resources. 0 disables these moves. The
    /// value cannot exceed the number of jobs kept in the job history.
    /// </summary>
    public static readonly SettingRule UserMovesPerHour = new("pryvd.users.moves_per_hour", 0, 0, 100);

    /// <summary>
    /// Maximum number of instances per hour that are moved off nodes that are short of resources. 0 disables these moves.
    /// </summary>
    public static readonly SettingRule InstanceMovesPerHour = new("pryvd.instances.moves_per_hour", 0, 0, 100);

    /// <summary>Size and age limits for the logs on a node with the 'logs' role.</summary>
    public static readonly SettingRule LogsMaxSizeMb = new(LogSettings.Prefix + "max_size_mb", 1_024, 1, 100_000_000);

    public static readonly SettingRule LogsMaxAgeHours = new(LogSettings.Prefix + "max_age_hours", 336, 1, 87_600);

    /// <summary>
    /// Maximum time for which an instance's processes may be paused while the last changes to its files are copied.
    /// </summary>
    public static readonly SettingRule PauseLimitMs = new("pryvd.hold_ms", 1_000, 10, 60_000);

    /// <summary>
    /// How often each instance's data is copied to a standby node, unless the component sets its own interval. 0 means never.
    /// </summary>
    public static readonly SettingRule Standby = new("pryvd.standby", 0, 0, Standbys.MaxIntervalMs) { IsTime = true };

    /// <summary>
    /// How long a node must be unresponsive before its instances with <c>home: standby</c> fail over to the standby copies of
    /// their data. A failover loses the writes since the last sync.
    /// </summary>
    public static readonly SettingRule StandbyAfter = new("pryvd.standby.after", 120_000, 0, Standbys.MaxIntervalMs)
    {
        IsTime = true,
    };

    /// <summary>
    /// How long a node keeps older snapshots of a standby copy; 0 keeps none. Works only on file systems that let copies share
    /// disk blocks.
    /// </summary>
    public static readonly SettingRule StandbyHistoryHours = new("pryvd.standby.history_hours", 24, 0, 168);

    /// <summary>If a file accepts a loss, flushes do not wait for a continuous standby that is further away.</summary>
    public static readonly SettingRule StandbyMaxRoundTrip = new("pryvd.standby.max_round_trip_ms", 10, 0, 500);

    /// <summary>How long nodes must be ready before standbys and followers spread out across them. 0 means never.</summary>
    public static readonly SettingRule SpreadAfter = new("pryvd.spread_after", 600_000, 0, WeekMs) { IsTime = true };

    /// <summary>How often each standby and its source are read and compared with their hashes. 0 means never.</summary>
    public static readonly SettingRule Scrub = new("pryvd.standby.scrub", WeekMs, 0, 3 * WeekMs) { IsTime = true };

    /// <summary>The most that a scrub reads, in MiB per second.</summary>
    public static readonly SettingRule ScrubRateMb = new("pryvd.standby.scrub_rate_mb", 32, 1, 10_000);

    /// <summary>How often each component's newest backup is started as an isolated clone. 0 means never.</summary>
    public static readonly SettingRule RestoreTest = new("pryvd.backup.test", 0, 0, 3 * WeekMs) { IsTime = true };

    /// <summary>How many mebibytes one such test may download. Of a larger backup it reads only a sample.</summary>
    public static readonly SettingRule RestoreTestMaxMb = new("pryvd.backup.test_max_mb", 5_120, 32, 100_000_000);

    /// <inheritdoc cref="BackupSettings.IsAppendOnly"/>
    public static readonly SettingRule AppendOnly = new("pryvd.backup.append_only", 0, 0, 1);

    /// <summary>How long an alert must last before receivers are notified.</summary>
    public static readonly SettingRule AlertsAfter = new("pryvd.alerts.after", 60_000, 1_000, 600_000) { IsTime = true };

    /// <summary>Whether each node downloads its package lists once a day, to report waiting security updates.</summary>
    public static readonly SettingRule CheckPackages = new("pryvd.updates.check_packages", 1, 0, 1);

    /// <summary>Whether the leader asks the registries once a day for newer images.</summary>
    public static readonly SettingRule CheckImages = new("pryvd.updates.check_images", 1, 0, 1);

    public static readonly IReadOnlyList<SettingRule> All =
    [
        EventsMaxCount,
        EventsMaxAgeHours,
        Voters,
        Members,
        HeartbeatMs,
        ElectionMs,
        HistoryMaxVersions,
        DeadTimeoutMs,
        PortsFirst,
        PortsLast,
        FailoverParallel,
        ComponentVersions,
        DeletedHours,
        OrphanedDataHours,
        RetireAfterMinutes,
        RetireMissingAfterMinutes,
        UserMovesPerHour,
        InstanceMovesPerHour,
        LogsMaxSizeMb,
        LogsMaxAgeHours,
        Standby,
        StandbyAfter,
        StandbyHistoryHours,
        PauseLimitMs,
        AlertsAfter,
        Scrub,
        ScrubRateMb,
        RestoreTest,
        RestoreTestMaxMb,
        AuditMaxAgeDays,
        AppendOnly,
        StandbyMaxRoundTrip,
        SpreadAfter,
        CheckPackages,
        CheckImages,
    ];

    /// <summary>True if the value is a duration written with a unit, such as 5m. It is represented in milliseconds.</summary>
    private bool IsTime { get; init; }

    /// <summary>The text shown for a default that is not a fixed number.</summary>
    private string? DefaultText { get; init; }

    public long Read(VarTable vars) => Find(vars) ?? Default;

    /// <summary>Returns the configured value, or null if the setting is not set.</summary>
    public long? Find(VarTable vars) =>
        vars.Find(new VarName(VarScope.Cluster, Key)) is { } set && TryParse(set.Json, out var value) ? value : null;

    internal string? Validate(string json)
    {
        if (TryParse(json, out _))
        {
            return null;
        }

        if (IsTime)
        {
            return $"{Key} must be a duration with a unit, from {Quantities.Time((int)Minimum)} to "
                + $"{Quantities.Time((int)Maximum)}, such as 5m (default {Quantities.Time((int)Default)})";
        }

        var kind = OddOnly ? "an odd" : "a whole";
        return $"{Key} must be {kind} number from {Minimum} to {Maximum} (default {DefaultText ?? Default.ToString(CultureInfo.InvariantCulture)})";
    }

    private bool TryParse(string json, out long value) =>
        (
            IsTime
                ? TryMilliseconds(json, out value)
                : long.TryParse(json.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out value)
        )
        && value >= Minimum
        && value <= Maximum
        && (!OddOnly || value % 2 == 1);

    private static bool TryMilliseconds(string json, out long value)
    {
        var isTime = Quantities.TryMilliseconds(json.StartsWith('"') ? ExtraVar.Unquote(json) : "", out var milliseconds);
        value = milliseconds;
        return isTime;
    }
}
