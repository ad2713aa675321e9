using Pryvd.Model.Components;

namespace Pryvd.Model.Projects;

/// <summary>
/// Users belong to an instance such as <c>shop/0</c>, but <see cref="SeparateParts"/> and clones store their data too.
/// </summary>
public static class UserStorage
{
    /// <summary>Returns the instance whose users have data in the given one.</summary>
    public static InstanceId HomeOf(ClusterState state, InstanceId instance)
    {
        var origin = Clones.OriginOf(state, instance).First;
        return state.Running.Components.GetValueOrDefault(origin.Component)?.Spec is { Kind: MemberKind.Database } part
            ? new InstanceId(part.ProjectName, 0)
            : origin;
    }

    /// <summary>Returns a home and the instances of its separate parts.</summary>
    public static IEnumerable<InstanceId> InstancesOf(ClusterState state, InstanceId home) =>
        SeparateParts.StoredOf(state.Running, home.Component).Select(part => new InstanceId(part.Name, 0)).Prepend(home);

    public static bool HasDeleteHook(ComponentSpec spec) => spec.WithAllParts().Hooks.ContainsKey(HookNames.Delete);

    /// <summary>Returns the instance in which the 'delete' hook runs for the users of a home.</summary>
    public static InstanceId DeletesIn(ClusterState state, InstanceId home)
    {
        var separate = state.Running.Components.GetValueOrDefault(home.Component)?.Spec.Separate ?? [];
        return home.Ordinal == 0 && separate.FirstOrDefault(item => item.Hooks.ContainsKey(HookNames.Delete)) is { } part
            ? new InstanceId(MemberNames.Create(home.Component, part.Name), 0)
            : home;
    }

    /// <summary>Whether another instance of the same project has the 'delete' hook, and therefore the data of the users.</summary>
    public static bool IsElsewhere(ClusterState state, InstanceId instance)
    {
        var home = HomeOf(state, instance);
        var deleting = DeletesIn(state, home);
        return deleting != home && deleting != instance.First && Clones.OriginOf(state, instance) == instance;
    }
}
