using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Operations;

namespace Pryvd.Api;

/// <summary>Builds alerts about lost writes, and about data protection that is configured but not working.</summary>
internal static class DataProtectionAlerts
{
    /// <summary>How long the status reports a failover that lost writes.</summary>
    private static readonly TimeSpan DataLossRetention = TimeSpan.FromDays(1);

    public static IEnumerable<Notice> From(ClusterState state, long nowMs) =>
        LostWrites(state, nowMs).Concat(UnreachableRepository(state));

    private static IEnumerable<Notice> LostWrites(ClusterState state, long nowMs) =>
        from job in state.Jobs.Values
        where !job.IsOpen && nowMs - state.PastMs(job.ChangedMs) < DataLossRetention.TotalMilliseconds
        let loss = FailoverJob.DescribeLoss(job)
        where loss is not null
        let instance = loss.Value.Instance
        where state.Running.Components.ContainsKey(instance.Component)
        select new Notice(
            AlertCode.WritesLost,
            $"instance/{instance}",
            $"{loss.Value.Text}. 'pryvd data list {instance.Component}' shows the data copies that may still contain these writes."
        );

    private static IEnumerable<Notice> UnreachableRepository(ClusterState state)
    {
        var repository = BackupSettings.From(state.Vars).To;
        if (BackupSettings.NodeOf(repository) is { } name && state.Nodes.FindActive(name) is null or { State: NodeState.Dead })
        {
            var text =
                $"Backups cannot be made or restored: they are stored on {name}, which is dead or was removed. "
                + "Start that node, or choose another repository with 'pryvd backup setup'.";
            yield return new Notice(AlertCode.BackupNodeDown, "cluster/repository", text);
        }
    }
}
