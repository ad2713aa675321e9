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

    /// <summary>Returns why a project may not add a route that another one has, or null. A deployed route is never refused.</summary>
    public static string? FindConflict(ComponentTables running, IReadOnlyList<ComponentSpec> specs)
    {
        var deployed = running
            .Components.Values.Where(component => component is { Deleting: false, Spec.Kind: MemberKind.Main })
            .Select(component => component.Spec)
            .ToList();
        var kept = deployed.SelectMany(ClaimsOf).Select(claim => (claim.Project, claim.Address)).ToHashSet();
        var all = specs.UnionBy(deployed, spec => spec.Name).SelectMany(ClaimsOf).ToLookup(claim => claim.Address);
        var conflicts =
            from claim in specs.SelectMany(ClaimsOf)
            where !kept.Contains((claim.Project, claim.Address))
            from other in all[claim.Address]
            where other.Project != claim.Project && !(claim.IsShared && other.IsShared)
            select $"{claim.Address.Route} belongs to the project {NamespaceName.Local(other.Project)}. If this is the same project in another "
                + $"folder, put 'name: {NamespaceName.Local(other.Project)}' at the top of its compose file. Otherwise remove the route "
                + "there, or give it 'shared: true' in both files to split the requests.";
        return conflicts.FirstOrDefault();
    }

    private static IEnumerable<(string Project, (string Namespace, string Route) Address, bool IsShared)> ClaimsOf(
        ComponentSpec spec
    ) =>
        spec.WithAllParts()
            .Routes.Select(route =>
                (spec.Name, (NamespaceName.OfComponent(spec.Name), route.Host.ToLowerInvariant() + route.Path), route.IsShared)
            );

    private static IEnumerable<(List<string> Components, string Text)> Find(ComponentTables running) =>
        from component in running.Components.Values
        where component is { Deleting: false, Spec.Kind: MemberKind.Main }
        from route in component.Spec.Routes
        group (component.Name, route.IsShared) by (
            NamespaceName.OfComponent(component.Name),
            Host: route.Host + route.Path
        ) into names
        where names.Count() > 1 && !names.All(user => user.IsShared)
        let components = names.Select(user => user.Name).ToList()
        select (
            components,
            $"{string.Join(" and ", components)} use the same host name {names.Key.Host}, so requests are split between them."
        );
}
