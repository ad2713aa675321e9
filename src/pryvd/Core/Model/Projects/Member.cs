using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>One of the components that together run a <see cref="Project"/>.</summary>
/// <param name="Spec">The stored spec. For a deleted member, its last version.</param>
/// <param name="Component">Null if the member was deleted, and only its data is left.</param>
public sealed record Member(ComponentSpec Spec, Component? Component)
{
    public string Name => Spec.Name;

    public MemberKind Kind => Spec.Kind;

    /// <summary>The name that users know: <c>shop</c>, or <c>shop/db</c> for a member that runs one service.</summary>
    public string DisplayName => Kind == MemberKind.Main ? Name : $"{Spec.ProjectName}/{Spec.Parts[0].Name}";
}

public enum MemberKind
{
    /// <summary>The component that was applied. It runs every service that has no database member.</summary>
    Main,

    /// <summary>The copies of a service on further nodes, which have no data (<see cref="SpreadParts"/>).</summary>
    Spread,

    /// <summary>A database that has or had replicas, and therefore has data folders of its own (<see cref="SeparateParts"/>).</summary>
    Database,
}
