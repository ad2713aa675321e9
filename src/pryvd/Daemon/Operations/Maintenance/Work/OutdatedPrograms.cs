using Pryvd.Agent.Drivers;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Operations.Work;

/// <summary>Finds out which of the processes with replaced files belong to the cluster. Containers bring their own files.</summary>
internal static class OutdatedPrograms
{
    /// <param name="runs">The processes that the guard has started.</param>
    /// <param name="mayRestart">Whether a restart of the process's instance would do no more than load the new files.</param>
    public static PackageFindings Assign(
        PackageFindings found,
        IEnumerable<DriverInstance> runs,
        Func<InstanceId, bool> mayRestart
    )
    {
        var ancestors = found.OutdatedPids.SelectMany(WithAncestors).ToHashSet();
        var instances =
            from run in runs
            where run is { End: null, IsContainer: false } && ancestors.Contains(run.Pid) && mayRestart(run.Instance)
            select run.Instance.Parent;
        var isDaemonOutdated = found.OutdatedPids.Contains(Environment.ProcessId);
        return found with
        {
            OutdatedInstances = [.. instances.Distinct().Order()],
            Reboot = found.Reboot ?? (isDaemonOutdated ? "the daemon uses a file that an update has replaced" : null),
        };
    }

    /// <summary>A restart would cut off or repeat the work of a program that ends by itself.</summary>
    public static bool RunsContinuously(ComponentTables running, InstanceId process) =>
        running.Assignments.Find(process.Parent) is { Wanted: true, Spec: { Schedule: null } spec }
        && !RunOnce.AppliesTo(spec)
        && (process.Part.Length == 0 || spec.Parts.Any(part => part.Name == process.Part && part.Schedule is null));

    private static IEnumerable<int> WithAncestors(int pid)
    {
        for (; pid > 1 && ProcessTable.Find(pid) is { } process; pid = process.Parent)
        {
            yield return pid;
        }
    }
}
