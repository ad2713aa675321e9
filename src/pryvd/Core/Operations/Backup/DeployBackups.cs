using System.Runtime.CompilerServices;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Networking;

namespace Pryvd.Operations;

/// <summary>
/// Decides when the cluster state and the images are backed up because a component was applied, deleted or restored. Archived
/// logs and backups of single components would otherwise be newer than the code that a restore can start. A removed user and a
/// changed variable are saved at once, because a restore must not bring back what they replaced.
/// </summary>
public static class DeployBackups
{
    /// <summary>The delay keeps the backup from competing with the start of the new version.</summary>
    private const long DelayMs = 20_000;

    private const long MinIntervalMs = 60_000;
    private const long RetryIntervalMs = 600_000;
    private const long UnscheduledIntervalMs = 86_400_000;

    /// <summary>So many backups can follow each other at once. More keep <see cref="MinIntervalMs"/>, as for a variable that is a counter.</summary>
    private const int MaxBurst = 5;

    private const long BurstWindowMs = 600_000;

    /// <summary>The leader asks every second, and there can be 100,000 variables.</summary>
    private static readonly ConditionalWeakTable<VarTable, StrongBox<long>> VarsChangedMs = [];

    public static readonly JobField<bool> IsAfterDeploy = JobField.Flag("after_deploy");

    /// <summary>The <see cref="FingerprintOf">fingerprint</see> from just before the job saved the cluster state.</summary>
    internal static readonly JobField<string> Fingerprint = JobField.Text("deployed");

    public static Job CreateJob(ClusterState state) =>
        BackupJob.Create(state, [BackupJob.Cluster]).With(IsAfterDeploy, true) with
        {
            Subjects = [BackupJob.Cluster],
        };

    public static bool IsDue(ClusterState state, long nowMs)
    {
        var settings = BackupSettings.From(state.Vars);
        var setupMs = state.PastMs(settings.RepositorySetMs);
        if (settings.To.Length == 0 || state.Cluster?.Restoration is { IsDrill: true } or { IsFinished: false })
        {
            return false;
        }

        var jobs = state.Jobs.Values.Where(job => job.Kind == BackupJob.Kind.Name).ToList();
        if (jobs.Exists(job => job.IsOpen && BackupJob.AwaitsSave(job, BackupJob.Cluster)))
        {
            return false;
        }

        var saved = jobs.FindLast(job => BackupJob.HasSaved(job, BackupJob.Cluster));
        var savedMs = state.PastMs(saved?.StartedMs ?? state.Backups.GetValueOrDefault(BackupJob.Cluster));
        var isUrgent = state.PastMs(LastUrgentChangeMs(state)) > Math.Max(savedMs, setupMs);
        if (IsTooSoon(state, jobs, nowMs, isUrgent))
        {
            return false;
        }

        var restoredMs = LastRestoreMs(state);
        var firstUnsavedMs = Deployed(state)
            .SelectMany(component => state.Running.Versions.ForComponent(component.Name))
            .Select(version => (long?)state.PastMs(version.TimeMs))
            .Append(restoredMs)
            .Where(timeMs => timeMs > Math.Max(savedMs, setupMs))
            .Min();

        // A deletion leaves no version, so only the fingerprint shows it.
        var hasChanged = saved?.Get(Fingerprint) is { Length: > 0 } fingerprint
            ? fingerprint != FingerprintOf(state)
            : firstUnsavedMs is not null;
        hasChanged |= restoredMs > Math.Max(savedMs, setupMs);

        // Frequent backups cannot be restored without a backup of the state, and only a backup job frees their space.
        var isMissing = savedMs <= setupMs || (settings.Schedule.Length == 0 && nowMs > savedMs + UnscheduledIntervalMs);
        hasChanged |= isMissing && ExpectsFrequentBackups(state, nowMs - setupMs);
        return (hasChanged || isUrgent) && nowMs >= (firstUnsavedMs ?? setupMs) + DelayMs;
    }

    /// <summary>Whether a backup of the state may start at any moment.</summary>
    internal static bool HasUrgentChange(ClusterState state) =>
        LastUrgentChangeMs(state)
        > Math.Max(state.Backups.GetValueOrDefault(BackupJob.Cluster), BackupSettings.From(state.Vars).RepositorySetMs);

    /// <summary>Data without a mirror gets its first backup one interval after the setup, and the state is saved shortly before.</summary>
    private static bool ExpectsFrequentBackups(ClusterState state, long sinceSetupMs) =>
        Deployed(state).Any(component => Standbys.IsContinuous(component.Spec))
        || (
            sinceSetupMs + MinIntervalMs >= FrequentBackupSchedule.Interval.TotalMilliseconds
            && state.Running.Assignments.All.Any(assignment => FrequentBackupSchedule.NodeOf(state, assignment) is not null)
        );

    private static long LastUrgentChangeMs(ClusterState state) =>
        Math.Max(
            state.Backups.GetValueOrDefault(BackupSettings.UserRemovedKey),
            VarsChangedMs.GetValue(state.Vars, vars => new StrongBox<long>(LastChangeMs(vars))).Value
        );

    /// <summary>
    /// Settings wait for the next backup unless they are secret. Those of the repository are in the recovery file, and the serving nodes
    /// change with each outage.
    /// </summary>
    private static long LastChangeMs(VarTable vars) =>
        vars.All()
            .Concat(vars.AllDeleted())
            .Where(item => item.IsSecret || item.Deleted || !item.Name.Key.StartsWith(Settings.Prefix, StringComparison.Ordinal))
            .Where(item => !item.Name.Key.StartsWith(BackupSettings.Prefix, StringComparison.Ordinal))
            .Where(item => item.Name.Key != ServingNodes.Key)
            .Select(item => item.TimeMs)
            .DefaultIfEmpty()
            .Max();

    /// <summary>Returns a text that changes when a component is created, changed or deleted, or a credential is revoked.</summary>
    internal static string FingerprintOf(ClusterState state)
    {
        var components = Deployed(state).ToList();
        var sum = components.Sum(item => item.Created + item.Version);
        sum += state.Grants.Values.Where(grant => grant.Revoked).Sum(grant => grant.CreatedMs);
        return FormattableString.Invariant($"{components.Count}-{sum}");
    }

    /// <summary>
    /// Returns when a restore has last replaced data of which no newer backup exists. Only the state tells a rebuilt cluster that
    /// the backups have the replaced data.
    /// </summary>
    private static long? LastRestoreMs(ClusterState state) =>
        (
            from assignment in state.Running.Assignments.All
            let backupMs = state.Backups.GetValueOrDefault($"{assignment.Instance}")
            where backupMs > 0 && backupMs <= assignment.History.ReplacedMs
            where state.Cluster?.Restoration?.Backups.GetValueOrDefault(assignment.Instance).TimeMs != backupMs
            let job = RestoreJob.LastRestoreOf(state, assignment.Instance)
            where job is { IsOpen: false }
            select (long?)state.PastMs(job.ChangedMs)
        ).Max();

    private static bool IsTooSoon(ClusterState state, List<Job> jobs, long nowMs, bool isUrgent)
    {
        if (jobs.FindLast(job => job.Get(IsAfterDeploy)) is not { } last)
        {
            return false;
        }

        var hasRecovered = jobs.Exists(job => job.Id >= last.Id && BackupJob.HasSaved(job, BackupJob.Cluster));
        var recent = jobs.Count(job => job.Get(IsAfterDeploy) && state.PastMs(job.StartedMs) > nowMs - BurstWindowMs);
        if (isUrgent && hasRecovered && recent < MaxBurst)
        {
            return false;
        }

        return nowMs < state.PastMs(last.StartedMs) + (hasRecovered ? MinIntervalMs : RetryIntervalMs);
    }

    /// <summary>A restore deletes the clones that are not backed up, so they need no backup of the state.</summary>
    private static IEnumerable<Component> Deployed(ClusterState state) =>
        state.Running.Components.Values.Where(item => !item.Deleting && item.Spec is not { Cloned: not null, Backup: false });
}
