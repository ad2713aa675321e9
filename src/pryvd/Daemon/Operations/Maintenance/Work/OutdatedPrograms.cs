using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;

namespace Pryvd.Operations.Work;

/// <summary>Finds out which of the processes with replaced files belong to the cluster. Containers bring their own files.</summary>
internal static class OutdatedPrograms
{
    private const string ReplacedVariable = InstanceVariables.Prefix + "PROGRAM_REPLACED";

    /// <summary>The old program may still have requests to complete.</summary>
    private const int ReloadTimeoutMs = 10 * 60_000;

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
            where
                run is { End: null, IsContainer: false } && run.Pid > 0 && ancestors.Contains(run.Pid) && mayRestart(run.Instance)
            select run.Instance.Parent;
        return found with { OutdatedInstances = [.. instances.Distinct().Order()] };
    }

    /// <summary>
    /// Runs the instance's 'on_change' commands, with which a program may load its new files without a restart. The variable tells
    /// them why they run.
    /// </summary>
    /// <exception cref="WorkException">A command has failed. The new program may be broken, so the old one must keep running.</exception>
    public static async Task ReloadAsync(HookRunner hooks, Assignment assignment, CancellationToken cancel)
    {
        const string Name = "on_change";
        var commands = assignment.Spec.Files.Where(file => file.OnChange == FileChange.Command).Select(file => file.Command);
        foreach (var command in commands.DistinctBy(command => string.Join('\0', command)))
        {
            var spec = assignment.Spec with
            {
                Hooks = new Dictionary<string, HookSpec> { [Name] = new(command, ReloadTimeoutMs) },
            };
            var variables = new Dictionary<string, string> { [ReplacedVariable] = "1" };
            var outcome = await hooks.RunAsync(assignment with { Spec = spec }, Name, variables, readsOutput: false, cancel);
            if (outcome.Error is { } error)
            {
                throw new WorkException($"{assignment.DisplayName} could not load its updated program: {error}");
            }
        }
    }

    /// <summary>A restart would cut off or repeat the work of a program that ends by itself.</summary>
    public static bool RunsContinuously(ComponentTables running, InstanceId process) =>
        running.Assignments.Find(process.Parent) is { Wanted: true, Spec: { Schedule: null } spec }
        && !RunOnce.AppliesTo(spec)
        && (process.Part.Length == 0 || spec.Parts.Any(part => part.Name == process.Part && part.Schedule is null));

    /// <summary>The leader of a session counts as an ancestor, because a process may have lost its parent.</summary>
    private static IEnumerable<int> WithAncestors(int pid)
    {
        for (; pid > 1 && ProcessTable.Find(pid) is { } process; pid = process.Parent)
        {
            yield return pid;
            yield return process.Session;
        }
    }
}
