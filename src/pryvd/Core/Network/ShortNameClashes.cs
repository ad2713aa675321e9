using Pryvd.Model;
using Pryvd.Model.Projects;

namespace Pryvd.Network;

/// <summary>Describes how a change affects the short names that several projects offer on a shared network.</summary>
internal static class ShortNameClashes
{
    /// <summary>Returns a warning for each name that becomes ambiguous, or that will lead to another project.</summary>
    public static IEnumerable<string> FindWarnings(ClusterState before, ClusterState after)
    {
        if (!after.Running.Components.Values.Any(item => item.Spec.ProcessSpecs.Any(process => process.Networks.Count > 0)))
        {
            return [];
        }

        var clashes =
            from client in after.Running.Components.Values
            where client.Spec.Kind == MemberKind.Main
            from process in client.Spec.ProcessSpecs.Where(process => process.Image is not null)
            let previous = ProjectsByName(before, client.Name, process.Name)
            from name in ProjectsByName(after, client.Name, process.Name)
            let effect = Describe([.. previous[name.Key].Distinct()], [.. name.Distinct()])
            where effect is not null
            group client.Name by (Name: name.Key, Effect: effect);
        return clashes.Select(clash =>
            $"In {string.Join(", ", clash.Distinct())}, the short name '{clash.Key.Name}' {clash.Key.Effect}. "
            + "To choose a project, use the full name SERVICE.PROJECT.internal."
        );
    }

    private static ILookup<string, string> ProjectsByName(ClusterState state, string component, string part) =>
        NetworkNames
            .AliasCandidates(state, component, part)
            .ToLookup(item => item.Name, item => item.Spec.ProjectName, StringComparer.Ordinal);

    private static string? Describe(List<string> before, List<string> after)
    {
        if (before.Count > 0 && before[0] != after[0])
        {
            return $"will lead to {after[0]} instead of {before[0]}";
        }

        var hidden = after.Skip(1).Except(before).ToList();
        return hidden.Count > 0 ? $"leads to {after[0]}, not to {string.Join(" or ", hidden)}" : null;
    }
}
