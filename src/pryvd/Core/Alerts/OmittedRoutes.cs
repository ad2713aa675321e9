using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;

namespace Pryvd.Alerts;

/// <summary>Reports the routes that are left out of the proxies' configuration, with one alert for each namespace.</summary>
internal static class OmittedRoutes
{
    public static IEnumerable<Notice> Collect(ClusterState state) =>
        from routes in ByNamespace(state)
        select new Notice(AlertCode.RouteOmitted, $"namespace/{routes.Key}", Describe([.. routes]));

    /// <param name="proposed">The state as it would be after a change.</param>
    public static IEnumerable<string> FindWarnings(ClusterState proposed, string space) =>
        from routes in ByNamespace(proposed)
        where routes.Key == space
        select Describe([.. routes]);

    private static IEnumerable<IGrouping<string, OmittedRoute>> ByNamespace(ClusterState state) =>
        ProxyRoutes.From(state, RouteTable.Build(state)).Omitted.GroupBy(route => route.Namespace);

    private static string Describe(List<OmittedRoute> routes)
    {
        var more = routes.Count > 1 ? $" {routes.Count - 1} more of the namespace's routes are left out." : "";
        return $"The proxies leave out a route of {Clip.To(routes[0].Host, 64)}: {routes[0].Reason}.{more}";
    }
}
