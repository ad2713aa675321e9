using System.Globalization;

namespace Pryvd.Model.Components;

/// <summary>
/// Host name patterns in routes: *.example for all subdomains, {user}.example for one name per user, and names that contain the
/// instance number.
/// </summary>
public static class HostPattern
{
    private const string Ordinal = "${PRYVD_ORDINAL}";
    private const string Any = "*.";
    private const string User = "{user}.";

    public static bool IsPattern(string host) =>
        host.Contains(Ordinal, StringComparison.Ordinal) || IsPerUser(host) || host.StartsWith(Any, StringComparison.Ordinal);

    /// <summary>Returns true if the host pattern gives each instance its own host name.</summary>
    public static bool IsForOneInstance(string host) => host.Contains(Ordinal, StringComparison.Ordinal) || IsPerUser(host);

    /// <summary>
    /// Returns true if the host pattern gives each user a separate host name, which routes to the instance that stores the user's
    /// data.
    /// </summary>
    public static bool IsPerUser(string host) => host.StartsWith(User, StringComparison.Ordinal);

    /// <summary>Returns the host name of one instance.</summary>
    public static string ForInstance(string host, InstanceId instance) =>
        host.Replace(Ordinal, instance.Ordinal.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal);

    /// <summary>Returns an example of a name that the pattern matches.</summary>
    public static string Example(string host) =>
        ForInstance(ToWildcard(host), default) is var one && one.StartsWith(Any, StringComparison.Ordinal)
            ? "x." + one[Any.Length..]
            : one;

    /// <summary>
    /// Converts a host name pattern to the form that proxies and DNS expect. For example, {user}.example becomes *.example.
    /// </summary>
    public static string ToWildcard(string host) => IsPerUser(host) ? Any + host[User.Length..] : host;

    /// <summary>Returns the parent domain of a wildcard or per-user pattern, or the host itself otherwise.</summary>
    public static string Zone(string host) =>
        ToWildcard(host) is var served && served.StartsWith(Any, StringComparison.Ordinal) ? served[Any.Length..] : host;

    /// <summary>Returns the wildcard patterns that could match a name, most specific first.</summary>
    public static IEnumerable<string> MatchingWildcards(string name)
    {
        for (var dot = name.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = name.IndexOf('.', dot + 1))
        {
            yield return Any + name[(dot + 1)..];
        }
    }
}
