using System.Text;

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

    /// <summary>Returns null if the key is not that of a login.</summary>
    public static string? HostOf(string key) => key.StartsWith(Prefix, StringComparison.Ordinal) ? key[Prefix.Length..] : null;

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
}
