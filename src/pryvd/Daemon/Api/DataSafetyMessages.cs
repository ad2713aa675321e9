using System.Runtime.CompilerServices;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Planning;
using DataSafety = Pryv.V1.DataSafety;
using GetRestartsReply = Pryv.V1.GetRestartsReply;

namespace Pryvd.Api;

/// <summary>Summarizes which copies of a project's data exist, and what would be lost if a machine died now.</summary>
internal static class DataSafetyMessages
{
    /// <summary>
    /// Ranks the kinds of data protection from worst to best. A standby copy and a backup rank equally, so their age decides.
    /// </summary>
    private static readonly Dictionary<string, int> Ranks = new()
    {
        ["none"] = 0,
        ["unknown"] = 1,
        ["backup"] = 2,
        ["standby"] = 2,
        ["replica"] = 3,
    };

    /// <summary>A list of components asks once for each of them, and the answer needs all backup jobs.</summary>
    private static readonly ConditionalWeakTable<ClusterState, HashSet<string>> _failedBackups = [];

    /// <summary>Returns null if the component keeps no data that needs protection.</summary>
    /// <param name="reported">
    /// The status of the standby copies, as reported to the leader. Empty for a read that does not contact the leader.
    /// </param>
    public static DataSafety? Create(ClusterState state, string component, GetRestartsReply reported)
    {
        var target = Target.Resolve(state.Running, component);
        var assignments = (target?.Assignments ?? [])
            .Where(assignment => assignment is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower })
            .Where(assignment => assignment.Spec.Backup || assignment.Spec.IsReplicated || assignment.Standby is not null)
            .ToList();
        var instances = assignments.ConvertAll(assignment => ForInstance(state, assignment, reported));
        if (instances.Count == 0)
        {
            return null;
        }

        var worst = instances.MinBy(instance => (Ranks[instance.Copy], instance.CopyMs))!;
        return new DataSafety
        {
            Copy = worst.Copy,
            CopyMs = worst.CopyMs,
            StandbyMs = instances.Min(instance => instance.StandbyMs),
            BackupMs = instances.Min(instance => instance.BackupMs),
            TestedMs = TestedRestores.LastMs(state, assignments.Select(assignment => assignment.Instance)),
            NotBackedUp = { FindNotBackedUp(state, assignments).Select(target!.Project.DisplayNameOf) },
            HistoryMs = instances.All(instance => instance.HistoryMs > 0) ? instances.Max(instance => instance.HistoryMs) : 0,
        };
    }

    /// <summary>The age of the other backups would hide these instances.</summary>
    private static IEnumerable<InstanceId> FindNotBackedUp(ClusterState state, List<Assignment> assignments)
    {
        var data = DataSet.Create(assignments.Where(assignment => assignment.Spec.Backup)).Instances;
        var missing = data.Where(instance => !state.Backups.ContainsKey($"{instance}")).ToList();
        var failed = _failedBackups.GetValue(state, key => [.. BackupJob.FailedBackups(key).Select(item => item.Name)]);
        return data.Where(instance =>
            failed.Contains($"{instance}") || (missing.Contains(instance) && missing.Count < data.Count)
        );
    }

    private static DataSafety ForInstance(ClusterState state, Assignment assignment, GetRestartsReply reported)
    {
        var hasStandby = LostHome.StandbyNodeOf(state, assignment) is { State: not NodeState.Dead };
        var standby = reported.Standbys.GetValueOrDefault($"{assignment.Instance}");
        var safety = new DataSafety
        {
            StandbyMs = hasStandby && standby is { Replaced: false } ? standby.MomentMs : 0,
            HistoryMs = hasStandby ? standby?.HistoryMs ?? 0 : 0,
            BackupMs = Math.Max(
                BackupJob.DataMsOf(state, assignment.Instance),
                reported.BackupMs.GetValueOrDefault($"{assignment.Instance}")
            ),
        };
        (safety.Copy, safety.CopyMs) = safety switch
        {
            _ when HasCurrentReplica(state, assignment) => ("replica", 0),
            _ when hasStandby && standby is null => ("unknown", 0),
            { StandbyMs: > 0 } when safety.StandbyMs >= safety.BackupMs => ("standby", safety.StandbyMs),
            { BackupMs: > 0 } => ("backup", safety.BackupMs),
            _ => ("none", 0),
        };
        return safety;
    }

    /// <summary>
    /// Whether a replica is known to be in sync with the primary. This requires a 'position' hook, because a healthy follower may
    /// still lag.
    /// </summary>
    private static bool HasCurrentReplica(ClusterState state, Assignment primary) =>
        state
            .Running.Assignments.CopiesOf(primary.Instance)
            .Any(copy =>
                copy.Role == InstanceRole.Follower
                && Succession.IsAvailable(state, copy)
                && (copy.InSync || !copy.Spec.Hooks.ContainsKey(HookNames.Position))
            );
}
