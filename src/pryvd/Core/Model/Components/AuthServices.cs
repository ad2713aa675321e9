using Pryvd.Model.Namespaces;

namespace Pryvd.Model.Components;

/// <summary>Finds the instances that a route with <see cref="ForwardAuth"/> asks. A route without any refuses all requests.</summary>
internal sealed class AuthServices(IReadOnlyList<Route> table)
{
    private readonly Dictionary<string, Route> _routes = table.ToDictionary(route => route.Host, StringComparer.Ordinal);

    public Route Attach(Route route) =>
        route.HasRules
            ? route with
            {
                AuthTargets = Find(route, route.Rules)?.Targets ?? [],
                Paths = [.. route.Paths.Select(path => path with { AuthTargets = Find(route, path.Rules)?.Targets ?? [] })],
            }
            : route;

    /// <summary>Returns the routes that a host name wants to ask, and cannot.</summary>
    public IEnumerable<string> FindMissing(Route route) =>
        from rules in route.AllRules
        where rules.ForwardAuth is not null && Find(route, rules) is null
        select rules.ForwardAuth!.Route;

    /// <summary>
    /// The route must match exactly. A shorter path or a wildcard could lead to an application that answers every request with
    /// 200, and so could a route that another namespace has created.
    /// </summary>
    private RoutePath? Find(Route asking, RouteRules rules)
    {
        if (rules.ForwardAuth is not { } auth || !_routes.TryGetValue(auth.Host, out var service))
        {
            return null;
        }

        var path = auth.Route[auth.Host.Length..];
        var found =
            path.Length == 0 && service is { HasRoot: true, Redirect: "" }
                ? new RoutePath("", service.Targets) { Rules = service.Rules }
                : service.Paths.FirstOrDefault(other => other.Path == path);
        var belongsToAnother = service.Paths.Any(other =>
            other.Path.Length > path.Length
            && $"{auth.Path.Split('?')[0]}/".StartsWith($"{other.Path}/", StringComparison.Ordinal)
        );
        if (found is not { Rules.ForwardAuth: null } || belongsToAnother)
        {
            return null;
        }

        // The proxy asks without the service's own checks, so another namespace may ask only what every visitor can.
        var isBelowRoute =
            path.Length == 0
            || (auth.Path.StartsWith($"{path}/", StringComparison.Ordinal) && auth.Path.AsSpan().IndexOfAny('%', '.') < 0);
        var isPublic = service is { Namespace: NamespaceName.Default, HasRules: false, Logins.Count: 0 } && isBelowRoute;
        return service.Namespace == asking.Namespace || isPublic ? found : null;
    }
}
