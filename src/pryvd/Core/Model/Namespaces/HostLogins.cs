using System.Text;
using Pryvd.Model.Components;

namespace Pryvd.Model.Namespaces;

/// <summary>The variables <c>https.login.HOST</c>, which make the proxy ask for a password. A namespace sets its own.</summary>
internal static class HostLogins
{
    public const string Prefix = "https.login.";

    /// <summary>A longer login could exceed the 4 KiB that nginx allows for a parameter, once it is encoded and escaped.</summary>
    private const int MaxLoginBytes = 1_024;

    private const int MaxLoginsInNamespace = 50;

    /// <summary>The size of the largest valid value of a namespace, as JSON and encrypted, is below this.</summary>
    private const int MaxStoredBytes = 1_400;

    /// <summary>Returns the host name in lower case and without a final dot, or null if the key is not that of a login.</summary>
    public static string? HostOf(string key)
    {
        if (!key.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        var host = key[Prefix.Length..].ToLowerInvariant();
        return host.EndsWith('.') ? host[..^1] : host;
    }

    /// <summary>Gives each route the logins of the names that it serves. For a wildcard, those have no route of their own.</summary>
    public static IEnumerable<Route> Attach(ClusterState state, IReadOnlyList<Route> routes)
    {
        var byHost = routes.ToLookup(route => HostPattern.ToWildcard(route.Host));
        var logins = (
            from variable in state.Vars.All()
            let host = HostOf(variable.Name.Key)
            where host is not null && !host.Contains('/')
            let route = HostPattern.MatchingWildcards(host).Prepend(host).SelectMany(name => byHost[name]).FirstOrDefault()
            where route is not null && MayProtect(variable.Name.Scope, route)
            select (route.Host, Variable: variable)
        ).ToLookup(login => login.Host, login => login.Variable);
        return routes.Select(route => logins.Contains(route.Host) ? route with { Logins = [.. logins[route.Host]] } : route);
    }

    /// <summary>Ignores an oversized value, which may have been stored before logins were checked.</summary>
    public static ExtraVar? Find(ClusterState state, string space, string key)
    {
        var login = VarResolution
            .ScopesOfNamespace(space)
            .Select(scope => state.Vars.Find(new VarName(scope, key)))
            .FirstOrDefault(found => found is not null);
        return
            login is not null && (login.IsSecret ? login.Sealed.Length : Encoding.UTF8.GetByteCount(login.Json)) <= MaxStoredBytes
            ? login
            : null;
    }

    /// <summary>Returns why the proxy could not use a value, or null.</summary>
    public static string? Validate(VarScope scope, string json)
    {
        var logins = ExtraVar.Unquote(json).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (
            scope.Kind == VarScopeKind.Namespace
            && (logins.Length > MaxLoginsInNamespace || Encoding.UTF8.GetByteCount(json) > MaxLoginBytes)
        )
        {
            return $"in a namespace, a host name can have at most {MaxLoginsInNamespace} logins with {MaxLoginBytes} bytes in total";
        }

        return logins.Any(login => Encoding.UTF8.GetByteCount(login) > MaxLoginBytes)
            ? $"a login can have at most {MaxLoginBytes} bytes"
            : null;
    }

    private static bool MayProtect(VarScope scope, Route route) =>
        NamespaceName.OfScope(scope) is not { } space
        || space == NamespaceName.Default
        || (scope.Kind == VarScopeKind.Namespace && NamespaceName.Matches(space, route.Namespace));
}
