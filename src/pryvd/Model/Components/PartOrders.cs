using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Derives an assignment for each part of an instance. Each looks like the assignment of a single-process instance, so the node
/// starts, checks and stops it in the same way.
/// </summary>
public static class PartOrders
{
    // Cached, so that an unchanged assignment yields the same objects and a comparison by reference sees no change.
    private static readonly ConditionalWeakTable<Assignment, IReadOnlyList<Assignment>> _made = [];

    /// <summary>Returns one assignment per part, or the assignment itself if it has no parts.</summary>
    public static IReadOnlyList<Assignment> Of(Assignment order) => order.Spec.Parts.Count == 0 ? [order] : _made.GetValue(order, Make);

    /// <summary>Returns the assignment of the part that runs the hook.</summary>
    public static Assignment OfHook(Assignment order, string hook) =>
        order.Spec.Hooks.GetValueOrDefault(hook) is { Part: { Length: > 0 } part } ? Of(order).First(item => item.Instance.Part == part) : order;

    /// <summary>Returns the effective spec of a part: its own spec, combined with the instance-wide settings.</summary>
    public static ComponentSpec SpecOf(ComponentSpec whole, ComponentSpec part) => part with
    {
        Name = whole.Name,
        Count = whole.Count,
        OnEachNode = whole.OnEachNode,
        Replicas = whole.Replicas,
        Home = whole.Home,
        Exclusive = whole.Exclusive,
        Ports = whole.Ports,
        Routes = whole.Routes,
        Update = IsVerifiedAt(whole, part.Name) ? whole.Update : null,
        Hooks = whole.Hooks.Where(hook => hook.Value.Part == part.Name).ToDictionary(),
    };

    private static IReadOnlyList<Assignment> Make(Assignment order) =>
    [
        .. order.Spec.PartPrograms.Select(program => order with
        {
            Instance = order.Instance with { Part = program.Name },
            Whole = order,
            RunVersion = order.RunVersionOf(program.Part.Name),
            Spec = SpecOf(order.Spec, program.Part with { Name = program.Name }),
            Verify = IsVerifiedAt(order.Spec, program.Name) ? order.Verify : 0,
        }),
    ];

    private static bool IsVerifiedAt(ComponentSpec whole, string part) => whole.Update?.Verify is { } verify && whole.Ports.Any(port => port.Name == verify.Port && port.Part == part);
}
