using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Schema;
using Pryvd.Specs.Yaml;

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
    /// <param name="component">The text of the component file.</param>
    /// <param name="domain">The domain of the namespace, or empty.</param>
    public static string? FindHost(string component, string domain)
    {
        if (YamlTreeReader.Read("", component).Documents is not [YamlMap root] || root.Find("routes") is not YamlMap routes)
        {
            return null;
        }

        var host = routes
            .Entries.Where(route => IsServed(route.Value))
            .Select(route => route.Key.Value.Split('/')[0].ToLowerInvariant())
            .FirstOrDefault(name => SpecRules.IsHostName(name) && !HostPattern.IsPattern(name));
        return host is null || domain.Length == 0 ? host : HostOwnership.MoveBelow(domain, host);
    }

    private static bool IsServed(YamlNode route) =>
        route is not YamlMap keys
        || (keys.Find("redirect") is null && keys.Find("private") is null or YamlText { Value: "false" });
}
