using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Supports running one service (part) of a component on several nodes (<see cref="ComponentSpec.Nodes"/>). The component's
/// single instance runs all parts and stores all data. The additional copies of a part are instances of a generated component,
/// such as <c>shop.web</c>, which stores no data. Changing the number of nodes therefore moves no data and restarts nothing.
/// </summary>
public static class SpreadParts
{
    private static readonly ConditionalWeakTable<
        ImmutableSortedDictionary<string, Component>,
        ILookup<string, Component>
    > _byOwner = [];

    public static string NameOf(string owner, string part) => $"{owner}.{part}";

    /// <summary>
    /// Returns the specs of the generated components that run a component's services (parts) on additional nodes. Returns none
    /// for a clone, because a clone runs on one node only.
    /// </summary>
    public static IEnumerable<ComponentSpec> Derive(ComponentSpec owner) =>
        owner.Parts.Where(part => part.Nodes > 1 && owner.Cloned is null).Select(part => Derive(owner, part));

    public static ComponentSpec Derive(ComponentSpec owner, ComponentSpec part)
    {
        var ports = owner.Ports.Where(port => port.Part == part.Name).Select(WithoutNodeNumber).ToList();
        var copy = part with { Nodes = 1, Address = "", After = new SortedDictionary<string, PartStage>(StringComparer.Ordinal) };
        return new ComponentSpec
        {
            Name = NameOf(owner.Name, part.Name),
            Owner = owner.Name,
            Count = owner.Count * (part.Nodes - 1),
            Command = [],
            Parts = [copy],
            Ports = ports,
            Routes = [.. owner.Routes.Where(route => ports.Exists(port => port.Name == route.Port))],
            Resources = Resources.Sum([copy]),
            Home = HomePolicy.Anywhere,
            Exclusive = false,
            Constraints = owner.Constraints,
            Spread = owner.Spread,
            Priority = owner.Priority,

            // The copies of a service (part) on additional nodes need no canary or verification check, because the original
            // component's instance has already tested the version.
            Update = owner.Update is { } update ? update with { Canary = 0, Verify = null, RollsBackData = false } : null,
        };
    }

    /// <summary>
    /// Returns the components that were generated to run a component's services (parts) on additional nodes, including those that
    /// are being deleted.
    /// </summary>
    public static IEnumerable<Component> DerivedFrom(this ComponentTables running, string owner) =>
        _byOwner.GetValue(running.Components, all =>
            all.Values.Where(item => item.Spec.Owner.Length > 0).ToLookup(item => item.Spec.Owner, StringComparer.Ordinal)
        )[owner];

    /// <summary>
    /// Returns a component together with the components generated to run its services (parts) on additional nodes. Operators see
    /// them all as one component.
    /// </summary>
    public static IEnumerable<Component> WithDerived(this ComponentTables running, Component owner) =>
        running.DerivedFrom(owner.Name).Prepend(owner);

    /// <summary>
    /// If the named component was generated to run a service (part) of another component on additional nodes, returns the name of
    /// that other component. Any other name is returned unchanged.
    /// </summary>
    public static string OwnerOrSelf(this ComponentTables running, string component) =>
        running.Components.GetValueOrDefault(component)?.Spec.Owner is { Length: > 0 } owner ? owner : component;

    /// <summary>
    /// Removes the fixed port number from the copies of a service (part) that run on additional nodes. Only the original instance
    /// publishes that number. If the copies also used it, the port conflict would prevent the original instance from moving or
    /// failing over to their nodes.
    /// </summary>
    private static PortSpec WithoutNodeNumber(PortSpec port) =>
        new(port.Name, Fixed: null)
        {
            Part = port.Part,
            Inside = port.Inside,
            IsLocal = port.IsLocal,
            Protocol = port.Protocol,
        };
}
