using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Pryvd.Model.Components;
using Pryvd.Model.Postgres;

namespace Pryvd.Model.Projects;

/// <summary>
/// Runs one service of a component on several nodes (<see cref="ProcessSpec.Nodes"/>). The component's single instance still
/// runs all services and stores all data. The extra copies of the service belong to a generated component without data, such as
/// <c>shop.web</c>. Changing the number of nodes therefore moves no data and restarts nothing.
/// </summary>
public static class SpreadParts
{
    private static readonly ConditionalWeakTable<
        ImmutableSortedDictionary<string, Component>,
        ILookup<string, Component>
    > _byOwner = [];

    /// <summary>
    /// Returns the specs of the generated components, such as 'shop.web', that run services on extra nodes. A clone has none,
    /// because it runs on one node only.
    /// </summary>
    public static IEnumerable<ComponentSpec> Derive(ComponentSpec owner) =>
        owner
            .Parts.Where(part => part.Nodes > 1 && owner.Cloned is null)
            .Select(part => Derive(owner, part))
            .Concat(owner.Separate.Select(item => PostgresReplicas.Derive(owner, item) with { Owner = owner.Name }));

    public static ComponentSpec Derive(ComponentSpec owner, PartSpec part)
    {
        var ports = owner.Ports.Where(port => port.Part == part.Name).Select(WithoutNodeNumber).ToList();
        var copy = part with { Nodes = 1, Address = "", After = new SortedDictionary<string, PartStage>(StringComparer.Ordinal) };
        return new ComponentSpec
        {
            Name = MemberNames.Create(owner.Name, part.Name),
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

            // This component only runs extra copies of one of the owner's services. The owner has already tested the version, so
            // skip the canary and the verification.
            Update = owner.Update is { } update ? update with { Canary = 0, Verify = null, RollsBackData = false } : null,
        };
    }

    /// <summary>
    /// Returns the generated components, such as 'shop.web', that run this component's services on extra nodes. Includes those
    /// being deleted.
    /// </summary>
    public static IEnumerable<Component> DerivedFrom(this ComponentTables running, string owner) =>
        _byOwner.GetValue(running.Components, all =>
            all.Values.Where(item => item.Spec.Owner.Length > 0).ToLookup(item => item.Spec.Owner, StringComparer.Ordinal)
        )[owner];

    /// <summary>
    /// Removes the fixed port number from the extra copies of a service that run on other nodes. Only the original instance uses
    /// that number. Otherwise a port conflict would stop the original from moving or failing over to those nodes.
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
