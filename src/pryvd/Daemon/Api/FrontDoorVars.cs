using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;

namespace Pryvd.Api;

/// <summary>
/// Validates the variables that are used in the configuration of the HTTPS proxies. One bad value makes nginx reject its whole
/// configuration. nginx would then ignore all later route changes and fail at its next start.
/// </summary>
internal static class FrontDoorVars
{
    private const int MaxHostsShown = 5;

    private static readonly string[] ClusterKeys =
    [
        "https.pem",
        "https.hosts",
        "https.away",
        "https.behind",
        "https.proxy_protocol",
        "https.email",
        "https.server",
        "https.dns_provider",
        "https.dns_env",
    ];

    /// <summary>Returns an error message, or null if the value is valid or the proxies do not use the variable.</summary>
    public static string? Validate(VarName name, string json)
    {
        var key = name.Key;
        return key switch
        {
            "https.pem"
            or "https.previous.pem"
            or "https.namespaces.pem"
            or "https.namespaces.previous.pem" when ServerPem.Validate(ExtraVar.Unquote(json)) is { } error =>
                $"{key} was not changed, because {error}. The value must contain the certificate, its chain and its key "
                    + "in PEM format.",
            "https.behind"
            or "https.proxy_protocol"
                when !ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries).All(AddressRange.IsValid) =>
                $"{key} was not changed: the value must be addresses or networks, separated by spaces, such as 10.0.0.0/8.",
            _ when HostLogins.HostOf(key) is not null && HostLogins.Validate(name.Scope, json) is { } error =>
                $"{key} was not changed: {error}.",
            _ => null,
        };
    }

    /// <summary>Returns a warning if a variable looks like a setting of the proxies, but may not do what it should. Otherwise null.</summary>
    public static string? FindWarning(ClusterState state, VarName name)
    {
        var space = NamespaceName.OfScope(name.Scope) ?? NamespaceName.Default;
        if (HostLogins.HostOf(name.Key) is { } host)
        {
            return FindLoginWarning(state, name, space, host);
        }

        if (space != NamespaceName.Default && ClusterKeys.Contains(name.Key))
        {
            return $"The cluster's proxies ignore {name.Key} in a namespace. An administrator can set it in the scope cluster.";
        }

        return name.Key == "https.behind"
            ? "The proxies trust X-Forwarded-For from these addresses, so list only balancers that end TLS and set that header. "
                + "List a balancer that passes TCP through in https.proxy_protocol instead."
            : null;
    }

    private static string? FindLoginWarning(ClusterState state, VarName name, string space, string host)
    {
        var isNamespaced = space != NamespaceName.Default;
        if (isNamespaced && name.Scope.Kind != VarScopeKind.Namespace)
        {
            return $"The proxies ignore {name.Key} in the scope of a component. Set it in the scope namespace/{space}.";
        }

        if (name.Scope.Kind == VarScopeKind.Component && name.Scope.Name != ServingNodes.Proxy)
        {
            return $"The proxies ignore {name.Key} in the scope of another component. Set it in the scope cluster.";
        }

        if (host.Contains('/'))
        {
            return $"{name.Key} protects nothing, because a login applies to a whole host name and not to a path.";
        }

        var hosts = RouteTable
            .Build(state)
            .Where(route => !isNamespaced || NamespaceName.Matches(space, route.Namespace))
            .Select(route => HostPattern.ToWildcard(route.Host))
            .ToList();
        if (!hosts.Intersect(HostPattern.MatchingWildcards(host).Prepend(host)).Any())
        {
            var owner = isNamespaced ? $"the namespace {space}" : "the cluster";
            var known = hosts.Count > 0 ? $" Its host names include {string.Join(", ", hosts.Take(MaxHostsShown))}." : "";
            return $"{name.Key} protects nothing until {owner} has a route for {host}.{known}";
        }

        if (hosts.Contains(name.Key[HostLogins.Prefix.Length..]))
        {
            return null;
        }

        var proxy = state.Running.Components.GetValueOrDefault(ServingNodes.Proxy);
        return proxy?.Spec.Files.Any(file => file.Template.Contains("route.logins", StringComparison.Ordinal)) == false
            ? $"The component proxy ignores {name.Key}, because it is not the current built-in one. Give {host} a route of its "
                + "own, or run 'pryvd https enable EMAIL --replace'."
            : null;
    }
}
