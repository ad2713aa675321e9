using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Specs.Compose;

/// <summary>The variables with which a compose file reads the address of its own site, which differs in each namespace.</summary>
internal static class SiteVariables
{
    private const string Host = "PRYVD_HOST";
    private const string Url = "PRYVD_URL";

    public static bool Includes(string name) => name is Host or Url;

    public static string? ValueOf(string name, string host) =>
        name switch
        {
            Host => host,
            Url => $"https://{host}",
            _ => null,
        };

    /// <summary>Returns the first host name that visitors can open, or null.</summary>
    /// <param name="domain">The domain of the namespace, or empty.</param>
    public static string? FindHost(ComponentSpec? spec, string domain)
    {
        var host = spec
            ?.Routes.Where(route => route is { Redirect: "", IsPrivate: false })
            .Select(route => route.Host.ToLowerInvariant())
            .FirstOrDefault(name => SpecRules.IsHostName(name) && !HostPattern.IsPattern(name));
        return host is null || domain.Length == 0 ? host : HostOwnership.MoveBelow(domain, host);
    }
}
