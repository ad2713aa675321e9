using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using BackupInterval = Pryv.V1.BackupInterval;

namespace Pryvd.Planning;

/// <summary>Says how often a project's files are backed up, and why some have only the scheduled backups.</summary>
internal static class BackupIntervals
{
    private static readonly long UsualIntervalMs = (long)FrequentBackupSchedule.Interval.TotalMilliseconds;

    /// <summary>Returns what the nodes that make frequent backups have reported, by instance.</summary>
    public static Dictionary<string, BackupInterval> ReportedIn(PlanInput input)
    {
        var paces =
            from assignment in input.Running.Assignments.All
            let node = FrequentBackupSchedule.NodeOf(input.State, assignment)
            where node is not null
            let interval = input.View.Find(node.Value)?.BackupIntervals.GetValueOrDefault($"{assignment.Instance}")
            where interval is not null
            select KeyValuePair.Create($"{assignment.Instance}", interval);
        return paces.ToDictionary(StringComparer.Ordinal);
    }

    /// <summary>Returns the interval of the instance that is backed up least often, or null if none has files that are backed up.</summary>
    public static BackupInterval? SlowestOf(
        ClusterState state,
        IEnumerable<Assignment> assignments,
        IReadOnlyDictionary<string, BackupInterval> reported
    ) =>
        assignments
            .Where(item => item.Spec is { Backup: true, IsReplicated: false, Cloned: null } && DataSet.HasFiles(item.Spec))
            .Where(_ => BackupSettings.From(state.Vars).To.Length > 0)
            .Select(item => IntervalOf(state, item, reported.GetValueOrDefault($"{item.Instance}")))
            .OfType<BackupInterval>()
            .MaxBy(interval => (interval.IntervalMs == 0 ? long.MaxValue : interval.IntervalMs, interval.UnchangedSinceMs == 0));

    public static string Describe(BackupInterval interval)
    {
        if (interval.IntervalMs == 0)
        {
            return $"Its files have only the scheduled backups, because {interval.Obstacle}.";
        }

        var cause = interval.IntervalMs > UsualIntervalMs ? ", which is ten times as long as one backup takes" : "";
        return $"Its files are backed up every {Age.Format(interval.IntervalMs)}{cause}.";
    }

    /// <summary>Until a node has tried, nothing is promised.</summary>
    private static BackupInterval? IntervalOf(ClusterState state, Assignment assignment, BackupInterval? reported)
    {
        if (reported is not null || FrequentBackupSchedule.NodeOf(state, assignment) is not null)
        {
            return reported ?? new BackupInterval { Obstacle = "no frequent one has finished yet" };
        }

        var hook = Array.Find([HookNames.Backup, HookNames.Freeze], assignment.Spec.Hooks.ContainsKey);
        return hook is null ? null : new BackupInterval { Obstacle = $"it has the hook '{hook}'" };
    }
}
