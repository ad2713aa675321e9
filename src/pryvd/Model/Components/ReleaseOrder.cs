using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Derives the assignment for the <c>release</c> hook of a new version. The node runs the hook as a run-once part alongside the
/// running version: a process or container of the new version, with the instance's folders and variables.
/// </summary>
public static class ReleaseOrder
{
    // Cached like the assignments of parts, so that a comparison by reference sees no change.
    private static readonly ConditionalWeakTable<Assignment, Assignment> _made = [];

    /// <summary>Returns null if no release hook is due.</summary>
    public static Assignment? Of(Assignment order) =>
        order.Release > 0 && order.Release == order.RunVersion && order.Spec.Hooks.ContainsKey(HookNames.Release) ? _made.GetValue(order, Make) : null;

    private static Assignment Make(Assignment order)
    {
        var program = PartOrders.OfHook(order, HookNames.Release);
        return program with
        {
            Instance = order.Instance with { Part = HookNames.Release },
            Program = program.Instance,
            Verify = 0,
            Spec = program.Spec with
            {
                Command = program.Spec.Hooks[HookNames.Release].Command,
                Driver = program.Spec.Image is null ? Driver.Process : program.Spec.Driver,
                Limits = program.Spec.Image is null ? ResourceLimits.None : program.Spec.Limits,
                Checks = [RunOnce.Check],
                Restart = RestartPolicy.Default with { Retries = 0 },
                Routes = [],
                Update = null,
            },
        };
    }
}
