using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Decides when data needs a backup outside the schedule: after a restore, after a user's move, in a repository that is new
/// or has lost backups, and for an archived log. Nobody has asked for these backups, so they give way to every other job.
/// </summary>
internal static class AutomaticBackups
{
    /// <summary>A series of moves must not keep an instance in one backup after the other.</summary>
    private const long MinIntervalAfterMovesMs = 300_000;

    /// <summary>Returns the job that should start now, or null.</summary>
    public static Job? FindDue(ClusterState state, long nowMs)
    {
        if (
            BackupSettings.From(state.Vars).To.Length == 0
            || state.Cluster?.Restoration is { IsDrill: true } or { IsFinished: false }
            || state.Jobs.Values.Any(job => job.IsOpen && job.Get(Job.Yields))
        )
        {
            return null;
        }

        var outdated = FindOutdated(state).Where(name => IsDue(state, name, nowMs));
        var names = BackupJob.AwaitedByLogs(state, nowMs).Union(outdated).Union(FindWithNewUsers(state, nowMs)).ToList();

        // The state is small and knows which data a restore has replaced, so it protects the restore while the data is uploaded.
        return names.Count == 0
            ? null
            : BackupJob.CreateAutomatic(state, [.. names.Prepend(BackupJob.Cluster).Distinct().Take(Limits.JobSubjects)]);
    }

    /// <summary>A quick test, because the leader asks every second, and usually nothing is due.</summary>
    private static IEnumerable<string> FindOutdated(ClusterState state)
    {
        var emptyAtMs = RecordedBackups.EmptyAtMs(state);
        var replacedMs = state
            .Running.Assignments.All.Where(item => item.History.ReplacedMs > 0)
            .ToLookup(item => $"{item.Instance.First}", item => item.History.ReplacedMs);
        return from name in BackupJob.Everything(state)
            let savedMs = state.Backups.GetValueOrDefault(name)
            where (savedMs > 0 && savedMs < emptyAtMs) || replacedMs[name].Any(ms => ms > savedMs)
            select name;
    }

    private static bool IsDue(ClusterState state, string name, long nowMs)
    {
        var savedMs = state.Backups.GetValueOrDefault(name);
        var source = InstanceId.TryParse(name, out var instance) ? BackupJob.SourceAssignment(state, instance) : null;

        // Data that has never had a backup waits for the schedule, as after the first 'backup setup'.
        var sinceMs = savedMs > 0 ? RecordedBackups.EmptyAtMs(state) : 0;
        if (source?.History.ReplacedMs > Math.Max(savedMs, sinceMs) && IsRestored(state, source))
        {
            sinceMs = source.History.ReplacedMs;
        }

        return sinceMs > savedMs && MayStart(state, name, sinceMs, nowMs) && (source is null || CanBeSaved(state, source));
    }

    /// <summary>Returns the instances whose newest backup lacks a user that the cluster state already places there.</summary>
    private static IEnumerable<string> FindWithNewUsers(ClusterState state, long nowMs) =>
        from job in state.Jobs.Values
        let arrivedMs = UserMoveJob.ArrivedMsOf(job)
        where arrivedMs is not null
        group state.PastMs(arrivedMs.Value) by UserMoveJob.Read(job)!.To into arrivals
        let name = $"{arrivals.Key}"
        let dataMs = BackupJob.DataMsOf(state, arrivals.Key)
        where dataMs > 0 && dataMs < arrivals.Max() && nowMs >= state.Backups.GetValueOrDefault(name) + MinIntervalAfterMovesMs
        where BackupJob.SourceAssignment(state, arrivals.Key) is { Spec.Backup: true } source && CanBeSaved(state, source)
        where MayStart(state, name, arrivals.Where(timeMs => timeMs > dataMs).Min(), nowMs)
        select name;

    private static bool MayStart(ClusterState state, string name, long sinceMs, long nowMs) =>
        BackupJob.IsRepositoryReady(state, nowMs)
        && nowMs >= BackupJob.NextAttemptMs(state, name, sinceMs)
        && !state.Jobs.Values.Any(job => job.IsOpen && job.Kind == BackupJob.Kind.Name && BackupJob.AwaitsSave(job, name));

    /// <summary>After a failed restore or 'forget-data', a backup would only make unwanted data the newest.</summary>
    private static bool IsRestored(ClusterState state, Assignment source) =>
        source.History.ReplacedMs > BackupSettings.From(state.Vars).RepositorySetMs
        && RestoreJob.LastRestoreOf(state, source.Instance) is { State: JobState.Done } job
        && !RestoreJob.IsNamespaceCopy(job);

    private static bool CanBeSaved(ClusterState state, Assignment source)
    {
        var running = state.Running;
        var isReadable = source.Spec.Hooks.ContainsKey(HookNames.Backup)
            ? running.IsServing(source)
            : running.StatusOf(source)?.State != InstanceState.DataLost;

        // The members of a project are saved together, so that they have a moment in common.
        var project = Project.NameOf(running, source.Instance.Component);
        var isBeingRestored = state.Jobs.Values.Any(job =>
            job.IsOpen
            && job.Kind == RestoreJob.Kind.Name
            && Project.NameOf(running, MoveJob.InstanceOf(job).Component) == project
        );
        return isReadable
            && !isBeingRestored
            && source.Rollback.ReturnTo == 0
            && state.Nodes.Find(source.Node) is { IsRemoved: false, IsUnresponsive: false }
            && JobRules.OpenJobOn(state, source.Instance) is null
            && BackupJob.ResidencyViolation(state, $"{source.Instance.First}", source.Node) is null;
    }
}
