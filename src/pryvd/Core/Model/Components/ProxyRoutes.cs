using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>
/// The routes that proxies get. All routes share one configuration file, and a proxy does not start if one of them makes that file
/// invalid or too large. Such a route is left out. These rules are not part of <see cref="SpecRules"/>, because stored specs may
/// break them.
/// </summary>
/// <param name="Omitted">The routes that are left out, sorted by host.</param>
internal sealed record ProxyRoutes(IReadOnlyList<Route> Served, IReadOnlyList<OmittedRoute> Omitted)
{
    /// <summary>The longest name that fits into one bucket of nginx's table of server names.</summary>
    private const int MaxHostLength = 238;

    /// <summary>A rendered file has at most 1 MiB. The rest is left for the proxy's other settings.</summary>
    private const int MaxConfigurationBytes = 900_000;

    // These are the approximate sizes of the blocks in the built-in proxy's configuration, without the names in them.
    private const int HostBytes = 1_000;
    private const int PathBytes = 500;
    private const int TargetBytes = 120;
    private const int RestrictionBytes = 600;
    private const int NetworkBytes = 50;
    private const int ForwardAuthBytes = 3_500;
    private const int AuthHeaderBytes = 300;
    private const int HeaderSpellingBytes = 130;

    /// <summary>Proxies that operators have derived from an earlier built-in one have these locations.</summary>
    private static readonly string[] ReservedPaths = ["/away.html", "/.pryvd-home"];

    /// <summary>Returns why no proxy could serve a route of the spec, or null.</summary>
    public static string? FindError(ComponentSpec spec) =>
        (
            from route in spec.WithAllParts().Routes
            where !route.IsPrivate
            let host = HostPattern.ForInstance(route.Host, new InstanceId(spec.Name, ComponentSpec.MaxCount - 1))
            let error = FindHostError(host) ?? FindPathError(route.Path)
            where error is not null
            select $"The route {Clip.To(route.Host, 64)}{route.Path} of {spec.Name} cannot be served: {error}."
        ).FirstOrDefault();

    public static ProxyRoutes From(ClusterState state, IReadOnlyList<Route> table)
    {
        var omitted = new List<OmittedRoute>();
        var valid = new List<Route>();
        var withLogins = HostLogins.Attach(state, table).ToList();
        var services = new AuthServices(withLogins);
        foreach (var route in withLogins.Select(services.Attach))
        {
            omitted.AddRange(
                from missing in services.FindMissing(route)
                let reason = $"its forward_auth names {Clip.To(missing, 64)}, which is not a route that it can ask; deploy that service"
                select new OmittedRoute(route.Namespace, route.Host, reason)
            );
            if ((FindHostError(route.Host) ?? FindNameClash(route)) is { } error)
            {
                omitted.Add(new OmittedRoute(route.Namespace, route.Host, error));
                continue;
            }

            var paths = route.Paths.ToLookup(path => FindPathError(path.Path) is null);
            omitted.AddRange(
                paths[false].Select(path => new OmittedRoute(route.Namespace, route.Host, FindPathError(path.Path)!))
            );
            valid.Add(paths.Contains(false) ? route with { Paths = [.. paths[true]] } : route);
        }

        var excess = FindExcess(valid);
        const string isFull = "the proxy's configuration is full; use fewer host names and paths, or a wildcard";
        omitted.AddRange(excess.Select(route => new OmittedRoute(route.Namespace, route.Host, isFull)));
        return new ProxyRoutes(
            [.. valid.ExceptBy(excess.Select(route => route.Host), route => route.Host)],
            [.. omitted.OrderBy(route => route.Host, StringComparer.Ordinal)]
        );
    }

    private static string? FindHostError(string host) =>
        HostPattern.ToWildcard(host).Length > MaxHostLength
            ? $"the host name has more than {MaxHostLength} characters; choose a shorter one"
            : null;

    private static string? FindPathError(string path) =>
        ReservedPaths.Contains(path) ? $"the proxy uses the path {path} itself; choose another one" : null;

    /// <summary>A per-user route has an upstream for each instance, and nginx ignores the case of their names.</summary>
    private static string? FindNameClash(Route route)
    {
        var names = route.Targets.Select(target => target.Instance.Component).Distinct();
        return
            HostPattern.IsPerUser(route.Host)
            && names.CountBy(name => name, StringComparer.OrdinalIgnoreCase).Any(name => name.Value > 1)
            ? "the names of two of its components differ only in case; rename one"
            : null;
    }

    /// <summary>The default namespace always keeps its routes. Of the others, the one with the most routes loses some first.</summary>
    private static List<Route> FindExcess(List<Route> routes)
    {
        var free = MaxConfigurationBytes - routes.Where(route => route.Namespace == NamespaceName.Default).Sum(BytesOf);
        var others = routes
            .Where(route => route.Namespace != NamespaceName.Default)
            .GroupBy(route => route.Namespace)
            .OrderBy(space => space.Sum(BytesOf))
            .SelectMany(space => space);
        var excess = new List<Route>();
        foreach (var route in others)
        {
            free -= BytesOf(route);
            if (free < 0)
            {
                excess.Add(route);
            }
        }

        return excess;
    }

    private static long BytesOf(RouteRules rules)
    {
        var bytes = rules == RouteRules.None ? 0 : RestrictionBytes;
        bytes += rules.Login.Sum(login => login.Length) + (NetworkBytes * rules.Allow.Count);
        return rules.ForwardAuth is { } auth
            ? bytes + ForwardAuthBytes + auth.Headers.Sum(header => AuthHeaderBytes + (HeaderSpellingBytes << header.Count('-')))
            : bytes;
    }

    private static long BytesOf(Route route)
    {
        var bytes =
            HostBytes
            + route.Host.Length
            + route.Redirect.Length
            + route.Paths.Sum(path => PathBytes + ((path.Rules == RouteRules.None ? 2L : 20L) * path.Path.Length))
            + route.AllRules.Sum(BytesOf)
            + (TargetBytes * (route.AuthTargets.Count + route.Paths.Sum(path => path.AuthTargets.Count)))
            + route.Logins.Sum(login => 3L * login.Size)
            + route.AllTargets.Sum(target => TargetBytes + (long)target.Instance.Component.Length);
        return HostPattern.IsPerUser(route.Host) ? 3 * bytes : bytes;
    }
}

/// <summary>A host name, or a path of it, that proxies do not serve.</summary>
internal sealed record OmittedRoute(string Namespace, string Host, string Reason);
