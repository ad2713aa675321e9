using System.Net;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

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
        "https.email",
        "https.server",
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
            "https.behind" when !ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries).All(IsNetwork) =>
                $"{key} was not changed: the value must be addresses or networks, separated by spaces, such as 10.0.0.0/8.",
            _ when HostLogins.HostOf(key) is not null && HostLogins.Validate(name.Scope, json) is { } error =>
                $"{key} was not changed: {error}.",
            _ => null,
        };
    }

    /// <summary>Returns a warning if a variable looks like a setting of the proxies, but they will not use it. Otherwise null.</summary>
    public static string? FindWarning(ClusterState state, VarName name)
    {
        if (NamespaceName.OfScope(name.Scope) is not { } space || space == NamespaceName.Default)
        {
            return null;
        }

        if (HostLogins.HostOf(name.Key) is not { } host)
        {
            return ClusterKeys.Contains(name.Key)
                ? $"The cluster's proxies ignore {name.Key} in a namespace. An administrator can set it in the scope cluster."
                : null;
        }

        if (name.Scope.Kind != VarScopeKind.Namespace)
        {
            return $"The proxies ignore {name.Key} in the scope of a component. Set it in the scope namespace/{space}.";
        }

        var hosts = RouteTable
            .Build(state)
            .Where(route => NamespaceName.Matches(space, route.Namespace))
            .Select(route => route.Host)
            .ToList();
        if (!hosts.Contains(host))
        {
            var known = hosts.Count > 0 ? $" Its host names include {string.Join(", ", hosts.Take(MaxHostsShown))}." : "";
            return $"{name.Key} protects nothing until the namespace {space} has a route for {host}.{known}";
        }

        return null;
    }

    private static bool IsNetwork(string text) => IPAddress.TryParse(text, out _) || IPNetwork.TryParse(text, out _);
}
