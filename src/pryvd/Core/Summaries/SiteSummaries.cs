using System.Runtime.CompilerServices;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using SiteInfo = Pryv.V1.SiteInfo;

namespace Pryvd.Summaries;

/// <summary>Lists the sites of a project, and whether the proxies have an instance for each.</summary>
internal static class SiteSummaries
{
    /// <summary>A list of projects asks once for each of them.</summary>
    private static readonly ConditionalWeakTable<ClusterState, HashSet<string>> _served = [];

    public static IEnumerable<SiteInfo> ListOf(ClusterState state, ComponentSpec project)
    {
        foreach (var route in RoutesOf(project))
        {
            var site = new SiteInfo
            {
                Host = route.Host,
                Url = UrlOf(route),
                Pattern = HostPattern.IsPattern(route.Host),
            };
            if (!site.Pattern && HostPattern.ForInstance(route.Host, default) == route.Host)
            {
                site.Served = _served.GetValue(state, FindServed).Contains(route.Host + route.Path);
            }

            yield return site;
        }
    }

    /// <summary>Returns the routes that visitors can open.</summary>
    public static IEnumerable<RouteSpec> RoutesOf(ComponentSpec project) =>
        project.WithAllParts().Routes.Where(route => route is { IsPrivate: false, Redirect: "" });

    public static string UrlOf(RouteSpec route) => $"https://{route.Host}{route.Path}";

    private static HashSet<string> FindServed(ClusterState state)
    {
        var routes = RouteTable.Build(state);
        return
        [
            .. routes.Where(route => route.Targets.Count > 0).Select(route => route.Host),
            .. from route in routes from path in route.Paths where path.Targets.Count > 0 select route.Host + path.Path,
        ];
    }
}
