using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Specs.Compose;

/// <summary>Converts the middlewares of a Traefik router to the rules of a route. In any doubt, the router gets no route.</summary>
internal sealed class TraefikMiddlewares(ProjectInfo project)
{
    private const int MaxChains = 16;

    /// <summary>These only modify or count requests. Any other kind may restrict access.</summary>
    private static readonly string[] NonRestricting =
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

    /// <summary>The settings that a route applies, or whose absence admits no other visitor.</summary>
    private static readonly string[] KnownSettings =
    [
        "basicauth.users",
        "basicauth.realm",
        "basicauth.removeheader",
        "ipallowlist.sourcerange",
        "ipwhitelist.sourcerange",
        "stripprefix.prefixes",
        "stripprefix.forceslash",
        "forwardauth.address",
        "forwardauth.authresponseheaders",
        "forwardauth.maxresponsebodysize",
        "forwardauth.tls.insecureskipverify",
        "forwardauth.trustforwardheader",
    ];

    /// <summary>Returns the names of the middlewares, with the members of each chain in its place. A repeated chain stays.</summary>
    public List<string> Expand(IEnumerable<string> names)
    {
        var chains = new HashSet<string>(StringComparer.Ordinal);
        return [.. names.SelectMany(Members).Distinct()];

        IEnumerable<string> Members(string reference)
        {
            var name = reference.Replace("@docker", "", StringComparison.Ordinal);
            return
                SettingsOf(name).ToList() is [("chain.middlewares", var members)] && chains.Count < MaxChains && chains.Add(name)
                ? Items(members).SelectMany(Members)
                : [name];
        }
    }

    /// <param name="names">The result of <see cref="Expand"/>.</param>
    /// <returns>The rules, or else a description of the requests that the router admitted.</returns>
    public (RouteRules Rules, string Restriction) Convert(IEnumerable<string> names, string host, string path)
    {
        var rules = RouteRules.None;
        foreach (var name in names.Where(name => !NonRestricting.Contains(project.Middlewares.GetValueOrDefault(name))))
        {
            var next = Apply(rules, name, path);
            var error = next is null
                ? null
                : RouteRuleValidation.FindError(new RouteSpec(host, "") { Path = path, Rules = next });
            if (next is null || error is not null)
            {
                return (RouteRules.None, $"only requests allowed by '{Clip.To(name, 64)}'{(error is null ? "" : $" ({error})")}");
            }

            rules = next;
        }

        return (rules, "");
    }

    private static string[] Items(string? list) =>
        (list ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private static bool Covers(string route, string address) => $"{address}/".StartsWith($"{route}/", StringComparison.Ordinal);

    /// <summary>Returns null if a route cannot do what the middleware does, after those that came before it.</summary>
    private RouteRules? Apply(RouteRules rules, string name, string path)
    {
        var settings = SettingsOf(name).ToList();
        var kinds = settings.Select(setting => setting.Key.Split('.')[0]).Distinct().ToList();
        var hasConflict = settings.CountBy(setting => setting.Key).Any(key => key.Value > 1);
        if (kinds is not [var kind] || hasConflict || settings.Exists(setting => !KnownSettings.Contains(setting.Key)))
        {
            return null;
        }

        string[] Values(string key) => Items(settings.Find(setting => setting.Key == $"{kind}.{key}").Value);
        switch (kind)
        {
            case "basicauth" when rules.Login.Count == 0 && Values("users") is [_, ..] users:
                return rules with { Login = users };
            case "ipallowlist" or "ipwhitelist" when rules.Allow.Count == 0 && Values("sourcerange") is [_, ..] networks:
                return rules with { Allow = networks };
            case "stripprefix" when !rules.StripsPrefix:
                var first = Values("prefixes").FirstOrDefault(prefix => $"{path}/".StartsWith(prefix, StringComparison.Ordinal));
                return first?.TrimEnd('/') == path ? rules with { StripsPrefix = true } : null;

            // After a prefix is stripped, Traefik asks the service about another path than a route does.
            case "forwardauth" when rules is { ForwardAuth: null, StripsPrefix: false } && Values("address") is [var address]:
                return FindAuthService(address) is { } auth
                    ? rules with
                    {
                        ForwardAuth = auth with { Headers = Values("authresponseheaders") },
                    }
                    : null;
            default:
                return null;
        }
    }

    /// <summary>The address is that of a service of this project, which must have a route, or a public one.</summary>
    private ForwardAuth? FindAuthService(string address)
    {
        if (!Uri.TryCreate(address, UriKind.Absolute, out var url) || url.UserInfo.Length > 0)
        {
            return null;
        }

        string? route;
        if (project.Services.TryGetValue(url.Host, out var service))
        {
            route = TraefikRoutes.AddressesAt(service, url.Port).FirstOrDefault();
        }
        else if (url is { Scheme: "https", IsDefaultPort: true })
        {
            var own = project.Services.Values.SelectMany(other => TraefikRoutes.AddressesAt(other, port: null));
            route = own.Append(url.Host).Where(known => Covers(known, url.Host + url.AbsolutePath)).MaxBy(known => known.Length);
        }
        else
        {
            return null;
        }

        return route is null ? null : new ForwardAuth(route) { Path = url.PathAndQuery };
    }

    /// <summary>Returns the settings that any service gives a middleware. Each key is KIND.SETTING in lower case.</summary>
    private IEnumerable<(string Key, string Value)> SettingsOf(string name)
    {
        const string start = "traefik.http.middlewares.";
        return (
            from label in project.Services.Values.SelectMany(service => service.Labels())
            where label.StartsWith(start, StringComparison.OrdinalIgnoreCase)
            let pair = label[start.Length..].Split('=', 2)
            where pair[0].StartsWith($"{name}.", StringComparison.Ordinal)
            select (pair[0][(name.Length + 1)..].ToLowerInvariant(), pair.ElementAtOrDefault(1) ?? "")
        ).Distinct();
    }
}
