using System.Collections.Immutable;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Receivers;

namespace Pryvd.Model;

/// <summary>The cluster's settings: variables in scope cluster whose key starts with <c>pryvd.</c>, or their defaults.</summary>
public sealed record Settings
{
    public const string Prefix = "pryvd.";

    /// <summary>Minimum number of heartbeats that must fit into the shortest election timeout.</summary>
    private const int MinHeartbeatsPerElection = 3;

    private const int MaxDefaultHeartbeatMs = 100;

    public static readonly Settings Default = From(VarTable.Empty);

    /// <summary>Maximum number of retained events.</summary>
    public required long EventsMaxCount { get; init; }

    /// <summary>Maximum age of retained events, in hours.</summary>
    public required long EventsMaxAgeHours { get; init; }

    /// <summary>Target number of voters.</summary>
    public required int Voters { get; init; }

    /// <summary>
    /// Target number of nodes in the Raft configuration, counting both voters and non-voting members. All other nodes only copy
    /// the committed state (observers).
    /// </summary>
    public required int Members { get; init; }

    /// <summary>Interval of the leader's heartbeats. If unset, it is derived from <see cref="ElectionMs"/>.</summary>
    public required int HeartbeatMs { get; init; }

    /// <summary>The shortest election timeout; the longest is twice that.</summary>
    public required int ElectionMs { get; init; }

    /// <summary>How many versions of each variable are kept.</summary>
    public required int HistoryMaxVersions { get; init; }

    /// <summary>A node that has not reported for this long is declared dead (promise H2 in promises.md).</summary>
    public required int DeadTimeoutMs { get; init; }

    /// <summary>The first port of the inclusive range from which the cluster assigns port numbers.</summary>
    public required int PortsFirst { get; init; }

    public required int PortsLast { get; init; }

    /// <summary>Maximum number of instances that may start concurrently on a node that takes over from a dead one.</summary>
    public required int FailoverParallel { get; init; }

    /// <summary>How many versions of each component are kept, including the current one.</summary>
    public required int ComponentVersions { get; init; }

    /// <summary>How many hours the data of a deleted component is retained.</summary>
    public required int DeletedHours { get; init; }

    /// <inheritdoc cref="SettingRule.OrphanedDataHours"/>
    public required int OrphanedDataHours { get; init; }

    /// <summary>
    /// Nodes that have been dead for this many minutes are removed from the cluster (retired). 0 disables this.
    /// </summary>
    public required int RetireAfterMinutes { get; init; }

    /// <summary>
    /// Maximum number of users per hour whose data is automatically moved off nodes that are short of resources. 0 disables these
    /// moves.
    /// </summary>
    public required int UserMovesPerHour { get; init; }

    /// <summary>
    /// Maximum number of instances per hour that are automatically moved, with their data, off nodes that are short of resources.
    /// 0 disables these moves.
    /// </summary>
    public required int InstanceMovesPerHour { get; init; }

    /// <inheritdoc cref="SettingRule.Standby"/>
    public required int StandbyMs { get; init; }

    /// <inheritdoc cref="SettingRule.StandbyAfter"/>
    public required int StandbyAfterMs { get; init; }

    /// <inheritdoc cref="SettingRule.PauseLimitMs"/>
    public required int PauseLimitMs { get; init; }

    /// <summary>The discovery sources that list machines, sorted by name.</summary>
    public required IReadOnlyList<SourceSetting> Sources { get; init; }

    /// <summary>Number of notification receivers.</summary>
    public required int Receivers { get; init; }

    internal ImmutableSortedDictionary<string, NamespaceSetting> Namespaces { get; private init; } = NamespaceSetting.None;

    public static Settings From(VarTable vars)
    {
        var electionMs = (int)SettingRule.ElectionMs.Read(vars);
        return new()
        {
            EventsMaxCount = SettingRule.EventsMaxCount.Read(vars),
            EventsMaxAgeHours = SettingRule.EventsMaxAgeHours.Read(vars),
            Voters = (int)SettingRule.Voters.Read(vars),
            Members = (int)SettingRule.Members.Read(vars),
            HeartbeatMs = (int)(SettingRule.HeartbeatMs.Find(vars) ?? DefaultHeartbeatMs(electionMs)),
            ElectionMs = electionMs,
            HistoryMaxVersions = (int)SettingRule.HistoryMaxVersions.Read(vars),
            DeadTimeoutMs = (int)SettingRule.DeadTimeoutMs.Read(vars),
            PortsFirst = (int)SettingRule.PortsFirst.Read(vars),
            PortsLast = (int)SettingRule.PortsLast.Read(vars),
            FailoverParallel = (int)SettingRule.FailoverParallel.Read(vars),
            ComponentVersions = (int)SettingRule.ComponentVersions.Read(vars),
            DeletedHours = (int)SettingRule.DeletedHours.Read(vars),
            OrphanedDataHours = (int)SettingRule.OrphanedDataHours.Read(vars),
            RetireAfterMinutes = (int)SettingRule.RetireAfterMinutes.Read(vars),
            UserMovesPerHour = (int)SettingRule.UserMovesPerHour.Read(vars),
            InstanceMovesPerHour = (int)SettingRule.InstanceMovesPerHour.Read(vars),
            StandbyMs = (int)SettingRule.Standby.Read(vars),
            StandbyAfterMs = (int)SettingRule.StandbyAfter.Read(vars),
            PauseLimitMs = (int)SettingRule.PauseLimitMs.Read(vars),
            Receivers = ReceiverSetting.In(vars).Count(),
            Namespaces = NamespaceSetting.In(vars),
            Sources = [.. vars.InScope(VarScope.Cluster).Where(item => SourceSetting.IsKey(item.Name.Key)).Select(SourceOf)],
        };
    }

    /// <summary>
    /// Returns the default heartbeat interval: as long as the election timeout allows, to reduce the load on idle nodes. The
    /// result is never shorter than the fixed default. Older pryvd versions validate settings against that default, and all
    /// versions must accept the same settings.
    /// </summary>
    private static long DefaultHeartbeatMs(int electionMs) =>
        Math.Clamp(electionMs / MinHeartbeatsPerElection, SettingRule.HeartbeatMs.Default, MaxDefaultHeartbeatMs);

    /// <summary>Returns an error message if the settings conflict with each other, otherwise null.</summary>
    public string? Validate() => ValidateTiming() ?? ValidatePorts() ?? ValidateSources() ?? ValidateReceivers();

    private static SourceSetting SourceOf(ExtraVar item) =>
        SourceJson.Read(item.Name.Key[SourceSetting.Prefix.Length..], item.Json, item.Version);

    private string? ValidateSources() =>
        Sources.Count <= SourceSetting.MaxSources
            ? null
            : $"{Sources.Count} discovery sources exceed the limit of {SourceSetting.MaxSources}; put several lists into one";

    private string? ValidateReceivers() =>
        Receivers <= ReceiverSetting.MaxReceivers
            ? null
            : $"{Receivers} notification receivers exceed the limit of {ReceiverSetting.MaxReceivers}; use one receiver that forwards to several people";

    private string? ValidateTiming() =>
        ElectionMs >= MinHeartbeatsPerElection * HeartbeatMs
            ? null
            : $"{SettingRule.ElectionMs.Key} ({ElectionMs}) must be at least three times {SettingRule.HeartbeatMs.Key} "
                + $"({HeartbeatMs}); set both in one command";

    private string? ValidatePorts() =>
        PortsFirst <= PortsLast
            ? null
            : $"{SettingRule.PortsFirst.Key} ({PortsFirst}) must not be above {SettingRule.PortsLast.Key} ({PortsLast}); set both in one command";
}
