namespace Pryvd.Model.Projects;

/// <summary>
/// The names of generated members, such as <c>shop.db</c>. An applied component may have such a name too, so a name alone does
/// not prove membership. Ask <see cref="Project"/> wherever the cluster's state is available.
/// </summary>
public static class MemberNames
{
    public static string Create(string project, string service) => $"{project}.{service}";

    /// <summary>Returns the project of a component that is known to be generated.</summary>
    public static string ProjectOf(string generated) => generated[..Math.Max(0, generated.LastIndexOf('.'))];

    internal static bool MayBelongTo(string component, string project) =>
        component.StartsWith(Create(project, ""), StringComparison.Ordinal);
}
