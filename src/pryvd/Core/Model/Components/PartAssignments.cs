using System.Runtime.CompilerServices;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// Creates a separate assignment for each program (part) of an instance. The node can then start, check and stop each program
/// with the same code as a single-process instance.
/// </summary>
public static class PartAssignments
{
    // Caches the results, so that callers can detect a change by comparing references.
    private static readonly ConditionalWeakTable<Assignment, IReadOnlyList<Assignment>> _cache = [];

    /// <summary>
    /// Splits an instance's assignment into one assignment per service. An instance with a single program keeps its own
    /// assignment.
    /// </summary>
    public static IReadOnlyList<Assignment> For(Assignment assignment) =>
        assignment.Spec.Parts.Count == 0 ? [assignment] : _cache.GetValue(assignment, Create);

    /// <summary>Returns the assignment of the instance's service (part) that runs the given hook.</summary>
    public static Assignment ForHook(Assignment assignment, string hook) =>
        assignment.Spec.Hooks.GetValueOrDefault(hook) is { Part: { Length: > 0 } part }
            ? For(assignment).First(item => item.Instance.Part == part)
            : assignment;

    /// <summary>
    /// Returns the effective spec of one service (part) of a component: the part's own spec, combined with the instance-wide
    /// settings.
    /// </summary>
    public static ComponentSpec SpecOf(ComponentSpec parent, PartSpec part) =>
        new(part)
        {
            Name = parent.Name,
            Count = parent.Count,
            OnEachNode = parent.OnEachNode,
            Replicas = parent.Replicas,
            Home = parent.Home,
            Exclusive = parent.Exclusive,
            Ports = parent.Ports,
            Routes = parent.Routes,
            Cloned = parent.Cloned,
            After = parent.HasDatabases ? part.After.Where(item => !parent.HasDatabase(item.Key)).ToDictionary() : part.After,
            Update = IsVerifiedAt(parent, part.Name) ? parent.Update : null,
            Hooks = parent.Hooks.Where(hook => hook.Value.Part == part.Name).ToDictionary(),
        };

    private static IReadOnlyList<Assignment> Create(Assignment assignment) =>
        [.. assignment.Spec.PartProcesses.Select(process => Create(assignment, process.Name, process.Part))];

    private static Assignment Create(Assignment parent, string name, PartSpec part)
    {
        var spec = SpecOf(parent.Spec, part with { Name = name });
        if (parent.Spec.Update?.Verify is { Kind: CheckKind.Command } && name == MainPartOf(parent.Spec))
        {
            spec = spec with { Update = parent.Spec.Update };
        }

        // A part that the update leaves running has an earlier version, and must still run the check.
        var runVersion = parent.RunVersionOf(part.Name);
        var process = parent with
        {
            Instance = parent.Instance with { Part = name },
            Parent = parent,
            Wanted = parent.Wanted && !parent.IsStopped(part.Name),
            RunVersion = runVersion,
            Spec = spec,
            Verify = spec.Update is not null && parent.Verify == parent.RunVersion ? runVersion : 0,
        };
        if (part.Schedule is not null)
        {
            return ForRun(process, parent.PartSchedules.GetValueOrDefault(name, PartSchedule.None).Run);
        }

        return name == part.Name ? process : CopyPorts.Assign(process, part.Name);
    }

    /// <summary>A scheduled part is stopped between its runs, and the start of each run is a restart.</summary>
    private static Assignment ForRun(Assignment part, long run) =>
        part with
        {
            Wanted = part.Wanted && run > 0,
            Restart = run,
            RestartsChanged = false,
            Spec = part.Spec with
            {
                Checks = [RunOnce.Check],
                Restart = part.Spec.Restart with { Retries = part.Spec.Restart.Retries ?? 0 },
            },
        };

    /// <summary>Returns the part of the first port, or else the first part that keeps running.</summary>
    private static string MainPartOf(ComponentSpec parent) =>
        parent.Ports is [var first, ..] ? first.Part : parent.Parts.MinBy(RunOnce.AppliesTo)!.Name;

    private static bool IsVerifiedAt(ComponentSpec parent, string part) =>
        parent.Update?.Verify is { } verify && parent.Ports.Any(port => port.Name == verify.Port && port.Part == part);
}
