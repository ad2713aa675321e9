using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Namespaces;

/// <summary>Decides whether a component may be stored in its namespace, and whether a namespace may have its settings.</summary>
internal static class NamespaceRules
{
    private const int MaxErrorsShown = 5;

    /// <summary>Returns the components that were applied to a namespace and are not being deleted.</summary>
    public static IEnumerable<Component> ComponentsIn(this ClusterState state, string space) =>
        state.Running.Components.Values.Where(item =>
            item is { Deleting: false, Spec.Kind: MemberKind.Main } && NamespaceName.OfComponent(item.Name) == space
        );

    /// <summary>Whether a component may run only while the private network isolates it.</summary>
    public static bool NeedsNetwork(ClusterState state, string component) =>
        NamespaceName.IsQualified(component)
        && state.Settings.Namespaces.GetValueOrDefault(NamespaceName.OfComponent(component)) is not { IsUnconfined: true };

    public static string? FindObstacle(ClusterState state, ComponentSpec spec)
    {
        var name = NamespaceName.OfComponent(spec.Name);
        if (name == NamespaceName.Default)
        {
            return state.Settings.Namespaces.IsEmpty ? null : HostOwnership.FindObstacle(state, spec);
        }

        if (!state.Settings.Namespaces.TryGetValue(name, out var space))
        {
            return NamespaceSetting.DescribeMissing(name);
        }

        return FindUnconfined(state, space, spec) ?? HostOwnership.FindObstacle(state, spec) ?? FindTakenPort(state, name, spec);
    }

    /// <summary>Checks the namespaces that a write to the variables has changed.</summary>
    /// <param name="examined">Returns the part of a stored spec that must be confined.</param>
    public static string? FindConflict(
        ClusterState state,
        IReadOnlyDictionary<string, NamespaceSetting> before,
        Func<ComponentSpec, ComponentSpec> examined
    )
    {
        var after = state.Settings.Namespaces;
        return before.Keys.Except(after.Keys).FirstOrDefault() is { } deleted
            ? $"this variable is a namespace; 'pryvd namespace delete {deleted}' deletes it with its components"
            : after
                .Values.Except(before.Values)
                .Select(space => FindConflict(state, space, examined))
                .OfType<string>()
                .FirstOrDefault();
    }

    private static string? FindConflict(
        ClusterState state,
        NamespaceSetting space,
        Func<ComponentSpec, ComponentSpec> examined
    ) =>
        HostOwnership.FindDomainConflict(state, space)
        ?? state
            .ComponentsIn(space.Name)
            .Select(item => FindUnconfined(state, space, examined(item.Spec)))
            .OfType<string>()
            .FirstOrDefault();

    private static string? FindUnconfined(ClusterState state, NamespaceSetting space, ComponentSpec spec)
    {
        if (space.IsUnconfined)
        {
            return null;
        }

        var errors = Confinement.Check(spec).Take(MaxErrorsShown).Select(error => $"  {error.Path}: {error.Message}\n").ToList();
        if (errors.Count > 0)
        {
            return $"{NamespaceName.Local(spec.Name)} cannot be confined to the namespace {space.Name}:\n{string.Concat(errors)}"
                + $"An administrator can allow this with 'pryvd namespace update {space.Name} --unconfined'";
        }

        return state.Cluster?.Network is null
            ? $"the namespace {space.Name} is isolated by the private network; run 'pryvd network enable' first"
            : null;
    }

    /// <summary>An instance with the same port number would keep the other component from moving or failing over to its node.</summary>
    private static string? FindTakenPort(ClusterState state, string space, ComponentSpec spec)
    {
        static IEnumerable<int> NumbersOf(ComponentSpec item) =>
            item.WithAllParts().Ports.Select(port => port.Fixed).OfType<int>();

        var others = state.Running.Components.Values.Where(item => NamespaceName.OfComponent(item.Name) != space);
        return NumbersOf(spec)
            .Intersect(others.SelectMany(item => NumbersOf(item.Spec)))
            .Select(number =>
                $"port {number} of the nodes is in use in another namespace; choose another number. After 'pryvd namespace "
                + $"update {space} --domain DOMAIN', the published ports of containers get free numbers"
            )
            .FirstOrDefault();
    }
}
