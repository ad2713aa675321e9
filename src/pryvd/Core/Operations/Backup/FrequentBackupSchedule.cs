using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Decides which files are backed up every few minutes, and by which node. These backups are not jobs: they write nothing to the
/// cluster's log, and lock no instance.
/// </summary>
public static class FrequentBackupSchedule
{
    /// <summary>Leaves a minute for the upload, so that the repository is never more than five minutes behind.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(4);

    /// <summary>The longest pause for a backup that <see cref="IsOptional"/>.</summary>
    public static readonly TimeSpan OptionalPauseLimit = TimeSpan.FromMilliseconds(250);

    /// <summary>A backup that disturbs the instance or its standby takes at most a tenth of the time.</summary>
    private const int RestFactor = 10;

    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxDelayWhenDeclined = TimeSpan.FromHours(6);

    /// <summary>Whether the component's project has a database whose log goes to the backup repository.</summary>
    public static bool HasArchivedDatabase(ClusterState state, string component) => ArchivedDatabases(state, component).Any();

    /// <summary>Returns the names under which the databases of the component's project archive their logs.</summary>
    public static IEnumerable<string> ArchivedDatabases(ClusterState state, string component) =>
        (Project.Find(state.Running, component)?.Databases ?? [])
            .SelectMany(member => state.Running.Assignments.ForComponent(member.Name))
            .Where(replica => BackupJob.ArchivesLog(state, replica))
            .Select(replica => $"{replica.Instance.First}")
            .Distinct();

    /// <summary>
    /// Whether the instance gets frequent backups only while they are cheap: a kept copy fits on its disk, and can be brought up
    /// to date within <see cref="OptionalPauseLimit"/>. A mirror needs no pause, and an archived database needs files of its time.
    /// </summary>
    public static bool IsOptional(ClusterState state, ComponentSpec spec) =>
        !Standbys.IsContinuous(spec) && !HasArchivedDatabase(state, spec.Name);

    /// <summary>Returns the instances whose frequent backups the node makes.</summary>
    public static IEnumerable<Assignment> On(ClusterState state, NodeId node) =>
        BackupSettings.From(state.Vars).To.Length == 0
            ? []
            : state.Running.Assignments.All.Where(item =>
                (item.Node == node || item.Standby == node) && NodeOf(state, item) == node
            );

    /// <summary>Whether the saved data is so old that an operator must be told.</summary>
    /// <param name="age">The time since the start of the last backup that succeeded, or that found no change.</param>
    /// <param name="delay">The <see cref="Delay"/> after that backup.</param>
    public static bool IsOverdue(TimeSpan age, TimeSpan delay) => age > delay + (2 * Interval);

    /// <summary>Returns the node that makes the frequent backups of an instance, or null if the instance has none.</summary>
    public static NodeId? NodeOf(ClusterState state, Assignment assignment)
    {
        var spec = assignment.Spec;
        if (
            assignment is not { HomeMade: true, Spec: { KeepsData: true, Backup: true, IsReplicated: false, Cloned: null } }
            || spec.Hooks.ContainsKey(HookNames.Backup)
            || !(Standbys.IsContinuous(spec) || DataSet.HasFiles(spec))
            || state.Cluster is not { Restoration: null or { IsDrill: false, IsFinished: true } }
            || BackupSettings.From(state.Vars).To.Length == 0
            || BackupJob.ResidencyViolation(state, $"{assignment.Instance}", assignment.Node) is not null
        )
        {
            return null;
        }

        var intervalMs = IsOptional(state, spec) ? 0 : Standbys.IntervalMs(state.Settings, spec);
        if (assignment.Standby is { } standby && intervalMs > 0 && intervalMs <= Interval.TotalMilliseconds)
        {
            return IsInSync(state.Nodes.Find(standby), assignment.Instance) ? standby : assignment.Node;
        }

        // Only a job resumes the writes if a process is killed between the hooks 'freeze' and 'thaw'.
        return spec.Hooks.ContainsKey(HookNames.Freeze) ? null : assignment.Node;
    }

    /// <summary>Returns the time until the first optional backup. It follows the setup or a backup job like any later one.</summary>
    public static TimeSpan FirstDelay(ClusterState state, InstanceId instance, long nowMs)
    {
        var sinceMs = Math.Max(BackupSettings.From(state.Vars).RepositorySetMs, BackupJob.DataMsOf(state, instance));
        var ageMs = Math.Clamp(nowMs - sinceMs, 0, (long)Interval.TotalMilliseconds);
        return Interval - TimeSpan.FromMilliseconds(ageMs);
    }

    /// <summary>One busy moment costs half a minute of protection, and data that is always too busy is rarely paused in vain.</summary>
    /// <param name="declined">The number of optional backups in a row that were not cheap, including this one.</param>
    public static TimeSpan DelayWhenDeclined(int declined)
    {
        var delay = FirstRetryDelay * Math.Pow(4, Math.Min(declined - 1, 10));
        return delay < MaxDelayWhenDeclined ? delay : MaxDelayWhenDeclined;
    }

    /// <summary>Returns the time from the start of one backup to the start of the next.</summary>
    /// <param name="failures">The number of backups in a row that have failed, including this one.</param>
    /// <param name="disturbs">Whether the backup reads the live data, or keeps the standby from being synced.</param>
    public static TimeSpan Delay(TimeSpan took, int failures, bool disturbs)
    {
        var delay = failures == 0 ? Interval : FirstRetryDelay * Math.Pow(2, Math.Min(failures - 1, 10));
        if (disturbs && took * RestFactor > delay)
        {
            delay = took * RestFactor;
        }

        return delay < MaxDelay ? delay : MaxDelay;
    }

    private static bool IsInSync(Node? standby, InstanceId instance) =>
        standby is { IsRemoved: false, State: not NodeState.Dead }
        && !standby.Warnings.Any(warning =>
            warning.Kind is NodeWarningKind.StandbyOutdated or NodeWarningKind.StandbyMissing && warning.Subject == $"{instance}"
        );
}
