using Pryvd.Model;

namespace Pryvd.Operations;

/// <summary>Decides when a daemon asks the package repositories or the registries for updates.</summary>
internal static class UpdateChecks
{
    private const long IntervalMs = 24 * 3_600_000L;

    /// <summary>A cluster that only exists for a trial asks no other machine, unless it gets a maintenance window.</summary>
    private static readonly TimeSpan MinUptime = TimeSpan.FromHours(1);

    public static bool IsOn(ClusterState state, SettingRule setting) => setting.Read(state.Vars) == 1;

    /// <param name="serviceUptime">How long the daemon has run as a systemd service, or zero if it is none.</param>
    /// <param name="lastMs">The time of the last check, or 0. A clock that was set back does not delay the next one.</param>
    public static bool IsDue(ClusterState state, TimeSpan serviceUptime, long lastMs, long nowMs) =>
        (serviceUptime >= MinUptime || MaintenanceWindow.FindSetting(state.Vars) is not null)
        && Math.Abs(nowMs - lastMs) >= IntervalMs;
}
