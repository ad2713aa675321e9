using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Builds the assignment for the process that runs a new version's <c>release</c> hook. The hook runs once, while the old version
/// is still running. It uses the new version's program or image, and the instance's folders and variables.
/// </summary>
public static class ReleaseAssignment
{
    // Return the same object for the same input, so that callers can detect changes by reference equality.
    private static readonly ConditionalWeakTable<Assignment, Assignment> _cache = [];

    /// <summary>
    /// Returns the assignment for the process that runs the <c>release</c> hook, or null if the hook need not run.
    /// </summary>
    public static Assignment? For(Assignment assignment) =>
        assignment.Release > 0
        && assignment.Release == assignment.RunVersion
        && assignment.Spec.Hooks.ContainsKey(HookNames.Release)
            ? _cache.GetValue(assignment, Create)
            : null;

    private static Assignment Create(Assignment assignment)
    {
        var owner = PartAssignments.ForHook(assignment, HookNames.Release);
        return owner with
        {
            Instance = assignment.Instance with { Part = HookNames.Release },
            Owner = owner.Instance,
            Wanted = assignment.Wanted,
            Verify = 0,
            Spec = owner.Spec with
            {
                Command = owner.Spec.Hooks[HookNames.Release].Command,
                Driver = owner.Spec.Image is null ? Driver.Process : owner.Spec.Driver,
                Limits = owner.Spec.Image is null ? ResourceLimits.None : owner.Spec.Limits,
                Checks = [RunOnce.Check],
                Restart = RestartPolicy.Default with { Retries = 0 },
                Routes = [],
                Update = null,
            },
        };
    }
}
