using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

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

    private static IEnumerable<IGrouping<string, OmittedRoute>> ByNamespace(ClusterState state)
    {
        var routes = ProxyRoutes.From(state, RouteTable.Build(state));
        const string reason =
            "the component proxy does not apply its rules; 'pryvd https enable EMAIL --replace' restores the built-in one";
        var unread =
            from route in routes.Served
            where route.HasRules && IgnoresRules(state)
            select new OmittedRoute(route.Namespace, route.Host, reason);
        return routes.Omitted.Concat(unread).GroupBy(route => route.Namespace);
    }

    private static bool IgnoresRules(ClusterState state) =>
        state.Running.Components.GetValueOrDefault(ServingNodes.Proxy) is { } proxy
        && !proxy.Spec.Files.Any(file => file.Template.Contains("with_rules", StringComparison.Ordinal));

    private static string Describe(List<OmittedRoute> routes)
    {
        var more = routes.Count > 1 ? $" {routes.Count - 1} more of the namespace's routes are left out." : "";
        return $"The proxies leave out a route of {Clip.To(routes[0].Host, 64)}: {routes[0].Reason}.{more}";
    }
}
