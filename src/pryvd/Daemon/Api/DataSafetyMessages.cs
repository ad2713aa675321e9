using System.Runtime.CompilerServices;
using Pryvd.Alerts;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Planning;
using DataSafety = Pryv.V1.DataSafety;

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
    public static DataSafety? Create(ClusterState state, string component, MachineLoss loss)
    {
        var target = Target.Resolve(state.Running, component);
        var assignments = (target?.Assignments ?? [])
            .Where(assignment => assignment is { HomeMade: true, Spec.KeepsData: true, Role: not InstanceRole.Follower })
            .Where(assignment => assignment.Spec.Backup || assignment.Spec.IsReplicated || assignment.Standby is not null)
            .Where(assignment => assignment.Standby is not null || !MissingProtectionAlerts.HasNoVolumes(state, assignment.Spec))
            .ToList();
        var instances = assignments.ConvertAll(assignment => ToProto(loss.Assess(assignment), state.TimeMs));
        if (instances.Count == 0)
        {
            return null;
        }

        var worst = instances.MinBy(instance => (Ranks[instance.Copy], instance.InSync, instance.CopyMs))!;
        return new DataSafety
        {
            Copy = worst.Copy,
            CopyMs = worst.CopyMs,
            InSync = worst.InSync,
            Risks = { loss.RisksOf(state.Running.Components[component].Spec) },
            StandbyMs = instances.Min(instance => instance.StandbyMs),
            BackupMs = instances.Min(instance => instance.BackupMs),
            BackupInterval = BackupIntervals.SlowestOf(state, assignments, loss.Reported.BackupIntervals),
            TestedMs = TestedRestores.LastMs(state, assignments.Select(assignment => assignment.Instance)),
            NotBackedUp = { FindNotBackedUp(state, assignments, loss).Select(target!.Project.DisplayNameOf) },
            HistoryMs = instances.All(instance => instance.HistoryMs > 0) ? instances.Max(instance => instance.HistoryMs) : 0,
        };
    }

    /// <summary>The age of the other backups would hide these instances.</summary>
    private static IEnumerable<InstanceId> FindNotBackedUp(ClusterState state, List<Assignment> assignments, MachineLoss loss)
    {
        var data = DataSet.Create(assignments.Where(assignment => assignment.Spec.Backup)).Instances;
        var missing = data.Where(instance =>
                BackupJob.DataMsOf(state, instance) == 0 && loss.Reported.BackupMs.GetValueOrDefault($"{instance}") == 0
            )
            .ToList();
        var failed = _failedBackups.GetValue(state, key => [.. BackupJob.FailedBackups(key).Select(item => item.Name)]);
        return data.Where(instance =>
            failed.Contains($"{instance}") || (missing.Contains(instance) && missing.Count < data.Count)
        );
    }

    private static DataSafety ToProto(Protection protection, long stateMs)
    {
        var standbyMs = protection.StandbyMs ?? 0;
        var (copy, copyMs) = protection.Copy switch
        {
            SurvivingCopy.None => ("none", 0),
            SurvivingCopy.Replica => ("replica", 0),
            SurvivingCopy.Mirror => ("standby", Math.Max(standbyMs, stateMs)),
            SurvivingCopy.Standby when protection.StandbyMs is null => ("unknown", 0),
            SurvivingCopy.Standby when standbyMs >= protection.BackupMs || protection.HostsRepository => ("standby", standbyMs),
            _ => ("backup", protection.BackupMs),
        };
        return new DataSafety
        {
            Copy = copy,
            CopyMs = copyMs,
            InSync = protection.Copy == SurvivingCopy.Mirror,
            StandbyMs = standbyMs,
            HistoryMs = protection.HistoryMs,
            BackupMs = protection.BackupMs,
        };
    }
}
