using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Alerts;

/// <summary>
/// Warns about host names that several components use. The components then share the requests, which is rarely intended.
/// </summary>
internal static class SharedHosts
{
    public static IEnumerable<Notice> Collect(ComponentTables running) =>
        from shared in Find(running)
        group shared.Text by shared.Components[0] into texts
        select new Notice(AlertCode.HostShared, $"routes/{texts.Key}", string.Join(' ', texts));

    /// <param name="proposed">The components as they would be after the change.</param>
    /// <param name="specs">The specs to check.</param>
    public static IEnumerable<string> FindWarnings(ComponentTables proposed, IReadOnlyList<ComponentSpec> specs) =>
        Find(proposed).Where(shared => specs.Any(spec => shared.Components.Contains(spec.Name))).Select(shared => shared.Text);

    private static IEnumerable<(List<string> Components, string Text)> Find(ComponentTables running) =>
        from component in running.Components.Values
        where component is { Deleting: false, Spec.Kind: MemberKind.Main }
        from route in component.Spec.Routes
        group component.Name by (NamespaceName.OfComponent(component.Name), Host: route.Host + route.Path) into names
        where names.Count() > 1
        select (
            names.ToList(),
            $"{string.Join(" and ", names)} use the same host name {names.Key.Host}, so requests are split between them."
        );
}
