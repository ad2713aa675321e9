using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;

namespace Pryvd.Alerts;

/// <summary>Builds the notices in `pryvd status` about standby copies of instance data.</summary>
internal static class StandbyAlerts
{
    private const int MinNodesForFailover = 3;

    /// <summary>
    /// Recommends standbys if data exists on only one machine. Operators can turn the advice off with the standby setting.
    /// </summary>
    public static IEnumerable<Notice> Collect(ClusterState state)
    {
        var alone = state
            .Running.Assignments.All.Where(assignment =>
                assignment is { HomeMade: true, Standby: null, Spec.StandbyMs: null } && Standbys.AreSupported(assignment.Spec)
            )
            .ToList();
        return alone.Count == 0 || !IsAdvised(state)
            ? []
            :
            [
                new Notice(
                    AlertCode.NoSecondCopy,
                    "cluster/standbys",
                    $"The data of {alone[0].Instance}{(alone.Count > 1 ? $" and {alone.Count - 1} more" : "")} is on "
                        + $"only one machine, and there are no backups. 'pryvd var set {SettingRule.Standby.Key}=5m' keeps a "
                        + "second copy on another node, at most 5 minutes old. Set it to 0s to hide this advice."
                ),
            ];
    }

    /// <summary>Recommends a standby for each new component that stores data, such as an imported compose project.</summary>
    public static IEnumerable<string> ForNewComponents(ClusterState state, IEnumerable<ComponentSpec> specs)
    {
        if (!HasSecondWorker(state) || state.Vars.Find(new VarName(VarScope.Cluster, SettingRule.Standby.Key)) is not null)
        {
            return [];
        }

        // With fewer nodes, the loss of one can end the quorum, and no failover follows.
        var remedy =
            state.Nodes.Active.Count() >= MinNodesForFailover
                ? "With 'standby: continuous' (in a compose file, under x-pryvd), it survives the loss of that machine."
                : $"'pryvd var set {SettingRule.Standby.Key}=5m' keeps a second copy of all data on another node.";
        var backups = BackupSettings.From(state.Vars).To.Length == 0 ? ", and there are no backups" : "";
        return specs
            .Where(spec =>
                !state.Running.Components.ContainsKey(spec.Name)
                && spec.StandbyMs is null
                && Standbys.AreSupported(spec)
                && Standbys.IntervalMs(state.Settings, spec) == 0
                && spec.ProcessSpecs.Any(process => process.Folders.Count > 0)
            )
            .Take(1)
            .Select(spec => $"The data of {spec.Name} will be on only one machine{backups}. {remedy}");
    }

    private static bool HasSecondWorker(ClusterState state) =>
        state.Nodes.Active.Count(node => node is { Role: not NodeRole.Witness } && node.Has(Duty.Worker)) > 1;

    /// <summary>
    /// Whether to recommend standbys. True if the cluster has at least two worker nodes, but neither standbys nor backups are
    /// configured.
    /// </summary>
    private static bool IsAdvised(ClusterState state) =>
        HasSecondWorker(state)
        && BackupSettings.From(state.Vars).To.Length == 0
        && state.Running.Assignments.All.All(assignment => assignment.Standby is null)
        && state.Vars.Find(new VarName(VarScope.Cluster, SettingRule.Standby.Key)) is null;
}
