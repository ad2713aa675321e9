using System.Globalization;
using System.Text.RegularExpressions;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Finds the host names and paths in a service's Traefik labels. The configuration of Traefik itself is usually in another
/// project, so a route is open only if the labels open it under any usual configuration.
/// </summary>
internal static partial class TraefikRoutes
{
    /// <summary>Traefik's manual and its default configuration use these names for ports 80 and 443 on all addresses.</summary>
    private static readonly string[] PublicEntryPoints = ["web", "websecure", "http", "https"];

    /// <summary>Whether a setting of Traefik is off. Traefik also accepts 0 and f.</summary>
    public static bool IsFalse(string text) => text is "0" or "f" or "F" || ComposeUnits.Flag(text) == false;

    public static IReadOnlyList<HostRoute> Read(ComposeSection service, IReadOnlyList<string> labels, ProjectInfo project)
    {
        var enabled = labels.Select(label => Enabled().Match(label)).LastOrDefault(match => match.Success)?.Groups[1].Value;
        var all = RoutersIn(labels);
        var isEnabled = enabled is "1" or "t" or "T" || ComposeUnits.Flag(enabled) == true;
        if (isEnabled)
        {
            NoteUnsupportedRules(service, labels, all.Select(router => router.Rule));
        }

        var routers = all.Where(router => HostsOf(router.Rule).Count > 0).ToList();
        if (routers.Count == 0)
        {
            return [];
        }

        if (!isEnabled)
        {
            foreach (var host in routers.SelectMany(router => AddressesOf(router.Rule)))
            {
                service.NoteUnrouted(
                    "labels",
                    host,
                    "no route was created. The label 'traefik.enable=true' opens it to everybody"
                );
            }

            return [];
        }

        var middlewares = new TraefikMiddlewares(project);
        var converted = (
            from router in routers
            from host in HostsOf(router.Rule)
            from path in PathsOf(router.Rule)
            select (Router: router, Route: ToRoute(router, host.ToLowerInvariant(), path))
        ).ToList();

        HostRoute ToRoute(TraefikRouter router, string host, string path)
        {
            var names = middlewares.Expand(router.Names("middlewares"));
            var (rules, restriction) = middlewares.Convert(names, host, path);
            return new HostRoute(host + path, router.Backend.Port, router.Backend.IsHttps)
            {
                Rules = rules,
                Restriction = RestrictionOf(router, labels, project) ?? restriction,
                IsSticky = router.Backend.IsSticky,
                Redirect = TraefikRedirects.Find(service, project, host + path, names),
            };
        }

        // If a router of a host name has a restriction that no route gets, no other router may expose that name.
        var restrictions = converted.ToLookup(item => item.Route.HostName, item => FindLostRestriction(item, converted));
        var routes = new List<HostRoute>();
        foreach (var (router, route) in converted)
        {
            if (restrictions[route.HostName].FirstOrDefault(reason => reason.Length > 0) is { } reason)
            {
                routes.Add(route with { Restriction = reason });
            }
            else if (router.Backend.Error.Length > 0)
            {
                service.NoteUnrouted("labels", route.Host, $"no route was created, because {router.Backend.Error}");
            }
            else
            {
                routes.Add(route.Redirect.Length > 0 ? route with { Rules = RouteRules.None } : route);
            }
        }

        foreach (
            var route in routes
                .Where(route => route is { Restriction: "", Rules.IsRestricted: false })
                .Select(route => route.Host)
                .Where(host => host.Contains('/', StringComparison.Ordinal))
        )
        {
            service.AddNote(
                "labels",
                $"{route}: the route matches only this path and its subpaths. Traefik's PathPrefix also matches "
                    + $"{route}-1 and any other path with that prefix"
            );
        }

        // A host name often has one router for HTTP and one for HTTPS, of which only one has the middlewares.
        return
        [
            .. routes
                .GroupBy(route => route.Host)
                .Select(same => same.MaxBy(route => (route.Redirect.Length > 0, route.Rules != RouteRules.None))!),
        ];
    }

    /// <summary>Returns the host names and paths that the labels lead to a port of the service, or to any if it is null.</summary>
    public static IEnumerable<string> AddressesAt(ComposeSection service, int? port)
    {
        var exposed = (service.Peek("expose") as Model.Schema.YamlList)?.Items.Select(service.Fill).ToList() is [var only]
            ? ServiceRoutes.ParsePort(only)
            : null;
        return RoutersIn(service.Labels())
            .Where(router => port is null || (router.Backend.Port ?? exposed) == port)
            .SelectMany(router => AddressesOf(router.Rule));
    }

    private static List<TraefikRouter> RoutersIn(IReadOnlyList<string> labels)
    {
        var backends = new TraefikServices(labels);
        var routers =
            from label in labels
            let match = Router().Match(label)
            where match.Success
            let setting = (Key: match.Groups["what"].Value.ToLowerInvariant(), match.Groups["value"].Value)
            group setting by match.Groups["name"].Value into router
            let settings = router.DistinctBy(label => label.Key).ToDictionary(StringComparer.Ordinal)
            select new TraefikRouter(settings, backends.Find(settings.GetValueOrDefault("service")));
        return [.. routers];
    }

    /// <summary>Describes the restriction of a router that the routes would not apply. Empty if there is none.</summary>
    private static string FindLostRestriction(
        (TraefikRouter Router, HostRoute Route) item,
        List<(TraefikRouter Router, HostRoute Route)> all
    )
    {
        var (router, route) = item;
        if (route.Restriction.Length > 0 || route.Rules == RouteRules.None)
        {
            return route.Restriction;
        }

        // The longest path wins among routes, but the highest priority among routers.
        var isOverruled = all.Exists(other =>
            other.Route.Rules != route.Rules
            && (
                other.Route.Host == route.Host
                    ? other.Route.Rules != RouteRules.None
                    : other.Route.HostName == route.HostName
                        && other.Route.Host.StartsWith(route.Host, StringComparison.Ordinal)
                        && other.Router.Priority <= router.Priority
            )
        );
        var hasNoPort = route.Port is null && all.Exists(other => other.Route.Port is not null);
        return isOverruled || hasNoPort || router.Backend.Error.Length > 0
            ? $"only requests allowed by '{Model.Clip.To(string.Join("', '", router.Names("middlewares")), 128)}'"
            : "";
    }

    private static List<string> AddressesOf(string rule) =>
        [.. HostsOf(rule).SelectMany(host => PathsOf(rule).Select(path => host.ToLowerInvariant() + path))];

    private static void NoteUnsupportedRules(ComposeSection service, IReadOnlyList<string> labels, IEnumerable<string> httpRules)
    {
        foreach (var rule in httpRules.Where(rule => HostsOf(rule).Count == 0))
        {
            service.AddNote(
                "labels",
                $"no route was created for the rule '{Model.Clip.To(rule, 128)}', because a route needs a fixed host name; add it under 'routes' in x-pryvd"
            );
        }

        if (labels.FirstOrDefault(OtherRouter().IsMatch) is { } other)
        {
            service.AddNote(
                "labels",
                $"no route was created for {Model.Clip.To(other.Split('=')[0], 128)}, because only the HTTP routers of "
                    + "Traefik 2 and 3 are imported. Publish the port, or add 'routes' in x-pryvd"
            );
        }
    }

    /// <summary>Describes how a router restricts access apart from its middlewares, or returns null.</summary>
    private static string? RestrictionOf(TraefikRouter router, IReadOnlyList<string> labels, ProjectInfo project)
    {
        var rule = router.Rule;
        var privateEntryPoints = router
            .Names("entrypoints")
            .Where(name =>
                !PublicEntryPoints.Contains(name, StringComparer.OrdinalIgnoreCase) || project.BoundEntryPoints.Contains(name)
            )
            .ToList();
        if (!HostOnlyRule().IsMatch(rule) && !Paths().IsMatch(rule))
        {
            return $"only requests matching the rule {Model.Clip.To(rule, 128)}";
        }

        if (privateEntryPoints.Count > 0)
        {
            return $"only requests through '{string.Join("', '", privateEntryPoints)}'";
        }

        if (labels.FirstOrDefault(ConstraintLabel().IsMatch) is { } constraint)
        {
            return $"only requests through the Traefik that selects '{Model.Clip.To(constraint.Split('=')[0], 64)}'";
        }

        return router.Settings.ContainsKey("tls.options") ? "only clients allowed by its 'tls.options'" : null;
    }

    private static List<string> HostsOf(string rule) =>
        [.. Hosts().Matches(rule).SelectMany(hosts => Quoted().Matches(hosts.Value)).Select(name => name.Groups[1].Value)];

    /// <summary>
    /// Returns the URL paths to which a Traefik rule is limited, or a single empty path if the rule matches all paths.
    /// </summary>
    private static IEnumerable<string> PathsOf(string rule) =>
        Paths().Match(rule) is { Success: true } match
            ? match.Groups["path"].Captures.Select(path => path.Value.TrimEnd('/'))
            : [""];

    [GeneratedRegex(@"^traefik\.enable=(\w+)", RegexOptions.CultureInvariant | RegexOptions.IgnoreCase)]
    private static partial Regex Enabled();

    [GeneratedRegex(
        @"^traefik\.http\.routers\.(?<name>[^.=]+)\.(?<what>rule|service|middlewares|entrypoints|priority|tls\.options)=(?<value>.*)\z",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase | RegexOptions.Singleline
    )]
    private static partial Regex Router();

    // Matches TCP and UDP routers, and the frontends of Traefik 1.
    [GeneratedRegex(
        @"^traefik\.((tcp|udp)\.routers\.|([^.=]+\.)?frontend\.rule=)",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex OtherRouter();

    // Matches rules such as Host(`a.example`) || Host(`b.example`, `c.example`).
    [GeneratedRegex(@"^[\s(]*Host\([^()]*\)[\s)]*(?:\|\|[\s(]*Host\([^()]*\)[\s)]*)*\z", RegexOptions.CultureInvariant)]
    private static partial Regex HostOnlyRule();

    // Matches rules such as Host(`a.example`) && PathPrefix(`/api`), also with several hosts or paths in parentheses.
    [GeneratedRegex(
        @"^\s*(?:Host\([^()]*\)|\(\s*Host\([^()]*\)(?:\s*\|\|\s*Host\([^()]*\))*\s*\))\s*&&[\s(]*"
            + @"PathPrefix\(\s*[`'""](?<path>(?:/[A-Za-z0-9._~-]+)*/?)[`'""]\s*\)"
            + @"(?:\s*\|\|\s*PathPrefix\(\s*[`'""](?<path>(?:/[A-Za-z0-9._~-]+)*/?)[`'""]\s*\))*[\s)]*\z",
        RegexOptions.CultureInvariant
    )]
    private static partial Regex Paths();

    [GeneratedRegex(@"\bHost\(([^)]*)\)", RegexOptions.CultureInvariant)]
    private static partial Regex Hosts();

    [GeneratedRegex("[`'\"]([A-Za-z0-9][A-Za-z0-9.-]*)[`'\"]", RegexOptions.CultureInvariant)]
    private static partial Regex Quoted();

    // Matches a label that Traefik does not define. With such labels, one of several Traefiks selects its services.
    [GeneratedRegex(
        @"^traefik\.(?!enable=|(docker|swarm|http|tcp|udp|tls)\.)",
        RegexOptions.CultureInvariant | RegexOptions.IgnoreCase
    )]
    private static partial Regex ConstraintLabel();

    /// <param name="Settings">The router's labels, by the end of their names in lower case.</param>
    private sealed record TraefikRouter(Dictionary<string, string> Settings, TraefikBackend Backend)
    {
        public string Rule => Settings.GetValueOrDefault("rule", "");

        public long Priority =>
            long.TryParse(Settings.GetValueOrDefault("priority"), CultureInfo.InvariantCulture, out var priority) && priority != 0
                ? priority
                : Rule.Length;

        public string[] Names(string key) =>
            Settings
                .GetValueOrDefault(key, "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
