using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Pryvd.Model.Components;

/// <summary>
/// Parts that run on several nodes (<see cref="ComponentSpec.Nodes"/>). The component's only instance keeps all parts and all
/// data. The further copies of a part are the instances of a derived component, such as <c>shop.web</c>, which keeps no data.
/// Growing and shrinking therefore neither move data nor restart anything.
/// </summary>
public static class SpreadParts
{
    private static readonly ConditionalWeakTable<
        ImmutableSortedDictionary<string, Component>,
        ILookup<string, Component>
    > _byOwner = [];

    public static string NameOf(string owner, string part) => $"{owner}.{part}";

    /// <summary>Returns the specs of the derived components that a spec asks for. A clone stays on one node.</summary>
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

            // The owner's instance has been the canary, and has verified the version.
            Update = owner.Update is { } update ? update with { Canary = 0, Verify = null, RollsBackData = false } : null,
        };
    }

    /// <summary>Returns the derived components of a component, including those that are being deleted.</summary>
    public static IEnumerable<Component> DerivedFrom(this ComponentTables running, string owner) =>
        _byOwner.GetValue(running.Components, all =>
            all.Values.Where(item => item.Spec.Owner.Length > 0).ToLookup(item => item.Spec.Owner, StringComparer.Ordinal)
        )[owner];

    /// <summary>Returns a component and its derived components, which users see as one.</summary>
    public static IEnumerable<Component> WithDerived(this ComponentTables running, Component owner) =>
        running.DerivedFrom(owner.Name).Prepend(owner);

    /// <summary>Returns the owner of a derived component, and the name itself for any other component.</summary>
    public static string OwnerOrSelf(this ComponentTables running, string component) =>
        running.Components.GetValueOrDefault(component)?.Spec.Owner is { Length: > 0 } owner ? owner : component;

    /// <summary>
    /// A published port stays with the owner's instance. If the copies had its number too, that instance could not move or fail
    /// over to their nodes.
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
