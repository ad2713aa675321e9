using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Messages;

/// <summary>
/// Names an instance in a message: <c>shop</c> for <c>shop/0</c>, and <c>shop/db</c> for <c>shop/0/db</c> or <c>shop.db/0</c>. Only a
/// project with services and one instance has such names. Keys, subjects, paths and JSON fields always have the id.
/// </summary>
public static class DisplayNames
{
    extension(Assignment assignment)
    {
        /// <summary>The name of this very replica.</summary>
        public string DisplayName => Format((assignment.Parent ?? assignment).Spec, assignment.Instance, isReplica: true);
    }

    extension(ClusterState state)
    {
        /// <summary>The id of a first replica stands for the whole database.</summary>
        public string NameOf(InstanceId id) => Format(SpecOf(state, id.Component), id);

        /// <param name="name">An id or the name of a component. Any other text is returned unchanged.</param>
        public string NameOf(string name) => Format(SpecOf(state, name.Split('/')[0]), name);
    }

    /// <param name="spec">The spec of the component that the name begins with, or null if it is unknown.</param>
    public static string Format(ComponentSpec? spec, string name)
    {
        if (InstanceId.TryParseWithPart(name, out var id))
        {
            return Format(spec, id);
        }

        return spec is { Parts.Count: > 0 } && spec.Name == name ? new Member(spec, Component: null).DisplayName : name;
    }

    /// <summary>Whether the component has services, and needs no number to name its instance.</summary>
    public static bool IsSingle(ComponentSpec? spec) =>
        spec is { Kind: MemberKind.Main, Count: 1, Replicas: 1 } && (spec.Parts.Count > 0 || spec.HasDatabases);

    internal static ComponentSpec? SpecOf(ClusterState state, string component) =>
        state.Running.Components.GetValueOrDefault(component)?.Spec;

    private static string Format(ComponentSpec? spec, InstanceId id, bool isReplica = false)
    {
        if (spec is null or { Kind: MemberKind.Main } or { Parts: [] })
        {
            var isOnly = IsSingle(spec) && id is { Ordinal: 0, Copy: 0 };
            return isOnly ? $"{id.Component}/{id.Part}".TrimEnd('/') : $"{id}";
        }

        var service = new Member(spec, Component: null).DisplayName;
        if (spec.Kind == MemberKind.Spread)
        {
            // The first copy of the service runs in the main member.
            return $"{service} (copy {id.Ordinal + 2})";
        }

        return id.Copy > 0 || (isReplica && spec.IsReplicated) ? $"{service} (replica {id.Copy + 1})" : service;
    }
}
