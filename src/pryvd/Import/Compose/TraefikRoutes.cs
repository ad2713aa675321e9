using System.Text.RegularExpressions;

namespace Pryvd.Specs.Compose;

/// <summary>
/// Finds the host names and paths in a service's Traefik labels. The configuration of Traefik itself is usually in another
/// project, so a route is open only if the labels open it under any usual configuration.
/// </summary>
internal static partial class TraefikRoutes
{
    // Traefik middlewares that only modify or count requests. Any other middleware may restrict access.
    private static readonly string[] NonRestrictingMiddlewares =
    [
        "buffering",
        "circuitbreaker",
        "compress",
        "contenttype",
        "errors",
        "headers",
        "inflightreq",
        "ratelimit",
        "redirectregex",
        "redirectscheme",
        "retry",
    ];

    /// <summary>Traefik's manual and its default configuration use these names for ports 80 and 443 on all addresses.</summary>
    private static readonly string[] PublicEntryPoints = ["web", "websecure", "http", "https"];

    /// <summary>Whether a setting of Traefik is off. Traefik also accepts 0 and f.</summary>
    public static bool IsFalse(string text) => text is "0" or "f" or "F" || ComposeUnits.Flag(text) == false;

    public static IReadOnlyList<HostRoute> Read(ComposeSection service, IReadOnlyList<string> labels, ProjectInfo project)
    {
        var enabled = labels.Select(label => Enabled().Match(label)).LastOrDefault(match => match.Success)?.Groups[1].Value;
        var backends = new TraefikServices(labels);
        var all = labels
            .Select(label => Router().Match(label))
            .Where(match => match.Success)
            .GroupBy(
                match => match.Groups["name"].Value,
                match => (What: match.Groups["what"].Value.ToLowerInvariant(), Value: match.Groups["value"].Value),
                StringComparer.Ordinal
            )
            .Select(router =>
                router
                    .DistinctBy(label => label.What)
                    .ToDictionary(label => label.What, label => label.Value, StringComparer.Ordinal)
            )
            .Select(router =>
                (
                    Rule: router.GetValueOrDefault("rule", ""),
                    Reason: RestrictionOf(router, labels, project),
                    Backend: backends.Find(router.GetValueOrDefault("service")),
                    Middlewares: Names(router, "middlewares")
                )
            )
            .ToList();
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

        // If any Traefik router restricts access to a host name, do not expose that name through another router.
        var restricted = routers.Where(router => router.Reason.Length > 0).ToList();
        var restrictions = restricted
            .SelectMany(router => HostsOf(router.Rule), (router, host) => (Host: host, router.Reason))
            .ToLookup(item => item.Host, item => item.Reason, StringComparer.OrdinalIgnoreCase);
        foreach (var (rule, _, backend, _) in routers.Except(restricted).Where(router => router.Backend.Error.Length > 0))
        {
            AddressesOf(rule)
                .ForEach(host => service.NoteUnrouted("labels", host, $"no route was created, because {backend.Error}"));
        }

        var routes = routers
            .Where(router => router.Backend.Error.Length == 0 || router.Reason.Length > 0)
            .SelectMany(router =>
                HostsOf(router.Rule)
                    .SelectMany(host =>
                        PathsOf(router.Rule)
                            .Select(path => new HostRoute(
                                host.ToLowerInvariant() + path,
                                router.Backend.Port,
                                router.Backend.IsHttps
                            )
                            {
                                Restriction = restrictions[host].FirstOrDefault(""),
                                IsSticky = router.Backend.IsSticky,
                                Redirect = TraefikRedirects.Find(
                                    service,
                                    project,
                                    host.ToLowerInvariant() + path,
                                    router.Middlewares
                                ),
                            })
                    )
            )
            .ToList();
        foreach (
            var route in routes
                .Where(route => route.Restriction.Length == 0)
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

        // A host name often has one router for HTTP and one for HTTPS, of which only one redirects to another name.
        return [.. routes.GroupBy(route => route.Host).Select(same => same.MaxBy(route => route.Redirect.Length > 0)!)];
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

    /// <summary>Describes how a Traefik router restricts access to its host names; empty if access is unrestricted.</summary>
    private static string RestrictionOf(Dictionary<string, string> router, IReadOnlyList<string> labels, ProjectInfo project)
    {
        var rule = router.GetValueOrDefault("rule", "");
        var restrictions = Names(router, "middlewares")
            .Where(name =>
                !NonRestrictingMiddlewares.Contains(
                    project.Middlewares.GetValueOrDefault(name.Replace("@docker", "", StringComparison.Ordinal), ""),
                    StringComparer.Ordinal
                )
            )
            .ToList();
        var privateEntryPoints = Names(router, "entrypoints")
            .Where(name =>
                !PublicEntryPoints.Contains(name, StringComparer.OrdinalIgnoreCase) || project.BoundEntryPoints.Contains(name)
            )
            .ToList();
        if (!HostOnlyRule().IsMatch(rule) && !Paths().IsMatch(rule))
        {
            return $"only requests matching the rule {Model.Clip.To(rule, 128)}";
        }

        if (restrictions.Count > 0)
        {
            return $"only requests allowed by '{string.Join("', '", restrictions)}'";
        }

        if (privateEntryPoints.Count > 0)
        {
            return $"only requests through '{string.Join("', '", privateEntryPoints)}'";
        }

        if (labels.FirstOrDefault(ConstraintLabel().IsMatch) is { } constraint)
        {
            return $"only requests through the Traefik that selects '{Model.Clip.To(constraint.Split('=')[0], 64)}'";
        }

        return router.ContainsKey("tls.options") ? "only clients allowed by its 'tls.options'" : "";
    }

    private static string[] Names(Dictionary<string, string> router, string what) =>
        router.GetValueOrDefault(what, "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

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
        @"^traefik\.http\.routers\.(?<name>[^.=]+)\.(?<what>rule|service|middlewares|entrypoints|tls\.options)=(?<value>.*)\z",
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
}
