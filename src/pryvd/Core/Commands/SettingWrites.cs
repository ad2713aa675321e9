using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Receivers;

namespace Pryvd.Commands;

/// <summary>Validates the writes of settings, as each cluster version did. The error message is part of the replicated result.</summary>
public static class SettingWrites
{
    /// <summary>The cluster version that introduced each released setting. Any other one needs the newest version.</summary>
    private static readonly Dictionary<SettingRule, uint> Released = new()
    {
        [SettingRule.EventsMaxCount] = 1,
        [SettingRule.EventsMaxAgeHours] = 1,
        [SettingRule.AuditMaxAgeDays] = 6,
        [SettingRule.Voters] = 1,
        [SettingRule.Members] = 1,
        [SettingRule.HeartbeatMs] = 1,
        [SettingRule.ElectionMs] = 1,
        [SettingRule.HistoryMaxVersions] = 1,
        [SettingRule.DeadTimeoutMs] = 1,
        [SettingRule.PortsFirst] = 1,
        [SettingRule.PortsLast] = 1,
        [SettingRule.FailoverParallel] = 1,
        [SettingRule.ComponentVersions] = 2,
        [SettingRule.DeletedHours] = 4,
        [SettingRule.OrphanedDataHours] = 4,
        [SettingRule.RetireAfterMinutes] = 2,
        [SettingRule.RetireMissingAfterMinutes] = 5,
        [SettingRule.UserMovesPerHour] = 2,
        [SettingRule.InstanceMovesPerHour] = 2,
        [SettingRule.LogsMaxSizeMb] = 2,
        [SettingRule.LogsMaxAgeHours] = 2,
        [SettingRule.PauseLimitMs] = 4,
        [SettingRule.Standby] = 4,
        [SettingRule.StandbyAfter] = 4,
        [SettingRule.StandbyHistoryHours] = 5,
        [SettingRule.StandbyMaxRoundTrip] = 8,
        [SettingRule.Scrub] = 6,
        [SettingRule.ScrubRateMb] = 6,
        [SettingRule.RestoreTest] = 6,
        [SettingRule.AppendOnly] = 8,
        [SettingRule.AlertsAfter] = 6,
        [SettingRule.SpreadAfter] = 10,
        [SettingRule.CheckPackages] = 10,
        [SettingRule.CheckImages] = 10,
    };

    /// <summary>Whether the previous release accepts the variable. That is false only for a setting that this release adds.</summary>
    public static bool IsReleased(string key) =>
        !key.StartsWith(Settings.Prefix, StringComparison.Ordinal)
        || SettingRule.All.All(rule => rule.Key != key || Released.ContainsKey(rule));

    /// <summary>Returns an error message if a write to a setting is invalid, otherwise null.</summary>
    public static string? Validate(VarName name, string json, bool secret, uint clusterVersion)
    {
        var hasGroups = clusterVersion >= FeatureVersions.SettingGroups;
        var hasReceivers = clusterVersion >= FeatureVersions.Receivers;
        if (hasGroups && BackupSettings.IsKey(name.Key) && name.Scope == VarScope.Cluster)
        {
            return secret ? null : BackupSettings.Validate(name.Key, json);
        }

        if (secret && name.Scope == VarScope.Cluster && hasReceivers && ReceiverSetting.IsKey(name.Key))
        {
            // An encrypted value cannot be checked here. It was validated before it was encrypted.
            return null;
        }

        if (name.Scope != VarScope.Cluster || secret)
        {
            return $"{name.Key} is a setting of the cluster: set it in scope cluster, not as a secret";
        }

        if (hasGroups && name.Key == LogSettings.SendToKey)
        {
            return LogSettings.Validate(json);
        }

        if (hasReceivers && ReceiverSetting.IsKey(name.Key))
        {
            return ReceiverJson.Validate(json) is { } receiverError ? $"{name.Key} {receiverError}" : null;
        }

        if (hasReceivers && name.Key == Silence.Key)
        {
            return Silence.Validate(json);
        }

        if (clusterVersion >= FeatureVersions.AcceptedAlerts && name.Key == AcceptedAlerts.Key)
        {
            return AcceptedAlerts.Validate(json, clusterVersion >= FeatureVersions.NetworkOffAlert);
        }

        if (clusterVersion >= FeatureVersions.MaintenanceWindows && name.Key == MaintenanceWindow.Key)
        {
            return MaintenanceWindow.Validate(json);
        }

        if (clusterVersion >= FeatureVersions.Namespaces && NamespaceSetting.IsKey(name.Key))
        {
            return NamespaceSetting.Validate(name.Key, json);
        }

        if (hasGroups && SourceSetting.IsKey(name.Key))
        {
            return SourceJson.Validate(json) is { } error ? $"{name.Key} {error}" : null;
        }

        var known = SettingRule
            .All.Where(rule => Released.GetValueOrDefault(rule, CommandVersions.Known) <= clusterVersion)
            .ToList();
        var receivers = hasReceivers ? $"{ReceiverSetting.Prefix}NAME, " : "";
        var prefixes = hasGroups
            ? $", {SourceSetting.Prefix}NAME, {receivers}{LogSettings.SendToKey} and {BackupSettings.Prefix}*"
            : "";
        return known.Find(rule => rule.Key == name.Key) is { } rule
            ? rule.Validate(json)
            : $"there is no setting {name.Key}; settings are {string.Join(", ", known.Select(other => other.Key))}{prefixes}";
    }
}
