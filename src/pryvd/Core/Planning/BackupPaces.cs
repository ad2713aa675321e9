using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using BackupPace = Pryv.V1.BackupPace;

namespace Pryvd.Planning;

/// <summary>Says how often a project's files are backed up, and why some have only the scheduled backups.</summary>
internal static class BackupPaces
{
    private static readonly long UsualIntervalMs = (long)FrequentBackupSchedule.Interval.TotalMilliseconds;

    /// <summary>Returns what the nodes that make frequent backups have reported, by instance.</summary>
    public static Dictionary<string, BackupPace> ReportedIn(PlanInput input)
    {
        var paces =
            from assignment in input.Running.Assignments.All
            let node = FrequentBackupSchedule.NodeOf(input.State, assignment)
            where node is not null
            let pace = input.View.Find(node.Value)?.BackupPaces.GetValueOrDefault($"{assignment.Instance}")
            where pace is not null
            select KeyValuePair.Create($"{assignment.Instance}", pace);
        return paces.ToDictionary(StringComparer.Ordinal);
    }

    /// <summary>Returns the pace of the instance that is backed up least often, or null if none has files that are backed up.</summary>
    public static BackupPace? SlowestOf(
        ClusterState state,
        IEnumerable<Assignment> assignments,
        IReadOnlyDictionary<string, BackupPace> reported
    ) =>
        assignments
            .Where(item => item.Spec is { Backup: true, IsReplicated: false, Cloned: null } && DataSet.HasFiles(item.Spec))
            .Where(_ => BackupSettings.From(state.Vars).To.Length > 0)
            .Select(item => PaceOf(state, item, reported.GetValueOrDefault($"{item.Instance}")))
            .OfType<BackupPace>()
            .MaxBy(pace => (pace.IntervalMs == 0 ? long.MaxValue : pace.IntervalMs, pace.UnchangedSinceMs == 0));

    public static string Describe(BackupPace pace)
    {
        if (pace.IntervalMs == 0)
        {
            return $"Its files have only the scheduled backups, because {pace.Obstacle}.";
        }

        var cause = pace.IntervalMs > UsualIntervalMs ? ", which is ten times as long as one backup takes" : "";
        return $"Its files are backed up every {Age.Format(pace.IntervalMs)}{cause}.";
    }

    /// <summary>Until a node has tried, nothing is promised.</summary>
    private static BackupPace? PaceOf(ClusterState state, Assignment assignment, BackupPace? reported)
    {
        if (reported is not null || FrequentBackupSchedule.NodeOf(state, assignment) is not null)
        {
            return reported ?? new BackupPace { Obstacle = "no frequent one has finished yet" };
        }

        var hook = Array.Find([HookNames.Backup, HookNames.Freeze], assignment.Spec.Hooks.ContainsKey);
        return hook is null ? null : new BackupPace { Obstacle = $"it has the hook '{hook}'" };
    }
}
