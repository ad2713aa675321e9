using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>
/// Warns about host names that several components use. The components then share the requests, which is rarely intended.
/// </summary>
internal static class SharedHosts
{
    /// <param name="proposed">The components as they would be after the change.</param>
    /// <param name="specs">The specs to check.</param>
    public static IEnumerable<string> FindWarnings(ComponentTables proposed, IReadOnlyList<ComponentSpec> specs) =>
        from host in specs
            .SelectMany(spec => spec.Routes)
            .Select(route => route.Host + route.Path)
            .Distinct(StringComparer.OrdinalIgnoreCase)
        let names = proposed
            .Components.Values.Where(component =>
                component is { Deleting: false, Spec.Owner: "" }
                && component.Spec.Routes.Any(route => (route.Host + route.Path).Equals(host, StringComparison.OrdinalIgnoreCase))
            )
            .Select(component => component.Spec.Name)
            .Order(StringComparer.Ordinal)
            .ToList()
        where names.Count > 1
        select $"{string.Join(" and ", names)} use the same host name {host}, so requests are split between them.";
}
