using System.Security.Cryptography;
using System.Text;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;

namespace Pryvd.Model.Networking;

/// <summary>The name that the operator has delegated to the cluster, and its records. The component public-dns serves them.</summary>
internal sealed record PublicZone(string Name)
{
    public const string Component = "public-dns";
    public const string Key = "https.zone";

    /// <summary>The variable that says why the name does not resolve. It exists only during such a failure.</summary>
    public const string ProblemKey = "https.zone_problem";

    /// <summary>The rest of the key of such a variable is the name of a TXT record.</summary>
    public const string TextPrefix = "dns_txt.";

    public const int MaxServers = 5;

    private const string Challenge = "_acme-challenge";

    /// <summary>This leaves room for the names below the zone.</summary>
    private const int MaxLength = 180;

    /// <summary>An alias that proves that an answer comes from this zone, and not from a wildcard of its parent.</summary>
    public (string Alias, string Target) Marker => ($"pryvd-check.{Name}", $"pryvd-checked.{Name}");

    /// <summary>Returns null unless the component exists and the variable has a valid name.</summary>
    public static PublicZone? Find(ClusterState state) =>
        state.Running.Components.GetValueOrDefault(Component) is { Deleting: false }
        && ServingNodes.TextOf(state, Key) is { } name
        && Validate(name) is null
            ? new PublicZone(name)
            : null;

    public static string? Validate(string name) =>
        name.Length <= MaxLength && name.Split('.') is [{ Length: <= 50 }, _, _, ..] && IsHostName(name)
            ? null
            : $"'{Clip.To(name, 64)}' cannot be delegated. Use a name below your domain, such as prod.example.com.";

    public static List<PublicNode> Servers(ClusterState state) =>
        [.. PublicNode.Of(state, state.Running.Assignments.ForComponent(Component)).Take(MaxServers)];

    /// <summary>Returns the projects that have a proxy of their own, by their name below the zone.</summary>
    public static SortedDictionary<string, string> OwnProxies(ClusterState state)
    {
        var names = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (
            var component in state.Running.Components.Values.Where(item => !item.Deleting && item.Name != ServingNodes.Proxy)
        )
        {
            var (local, space) = (NamespaceName.Local(component.Name), NamespaceName.OfComponent(component.Name));
            var label = (space == NamespaceName.Default ? local : $"{local}.{space}").ToLowerInvariant().Replace('_', '-');
            if (component.Spec.WithAllParts().Ports.Any(IsPublicWebPort) && IsHostName(label) && label.Length < 253 - MaxLength)
            {
                names.TryAdd(label, component.Name);
            }
        }

        return names;
    }

    /// <summary>The name is in the parent zone, so that it needs no glue. It does not reveal the name of the node.</summary>
    public string ServerName(PublicNode server) =>
        Name.Insert(
            Name.IndexOf('.', StringComparison.Ordinal),
            $"-ns-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(server.Node.Id.Value)))[..6]}"
        );

    /// <summary>Returns the records that the parent zone needs for a name server.</summary>
    public IEnumerable<string> ParentRecords(PublicNode server) =>
        [$"{Name}. NS {ServerName(server)}.", .. AddressRecords($"{ServerName(server)}.", [server])];

    /// <summary>Returns the zone file for gdnsd, whose resource <c>proxies</c> has the addresses that pass its checks.</summary>
    public string Render(ClusterState state)
    {
        var servers = Servers(state).Select(ServerName).DefaultIfEmpty($"ns.{Name}").ToList();
        var (projects, texts) = (OwnProxies(state), Texts(state).ToList());
        List<string> lines = ["$TTL 5", $"@ SOA {servers[0]}. hostmaster 1 7200 900 604800 5"];
        lines.AddRange(servers.Select(server => $"@ 300 NS {server}."));
        lines.AddRange([$"{Marker.Alias}. CNAME {Marker.Target}.", .. AddressRecords($"{Marker.Target}.", Servers(state))]);
        foreach (var (label, component) in projects)
        {
            var nodes = ServingNodes.Of(state, component);
            lines.AddRange([.. AddressRecords(label, nodes), .. AddressRecords($"*.{label}", nodes)]);
        }

        if (ServingNodes.Proxies(state).Count > 0)
        {
            // A name with a record below it no longer matches the wildcard, so it needs its own records.
            var parents = texts.Select(text => text.Name).Concat(projects.Keys).SelectMany(Parents).Distinct();
            var names = parents
                .Where(name => !projects.ContainsKey(name) && !Parents(name).Any(projects.ContainsKey))
                .SelectMany(name => new[] { name, $"*.{name}" });
            lines.AddRange(names.Prepend("*").Prepend("@").Select(name => $"{name} 5/5 DYNA multifo!proxies"));
        }

        lines.AddRange(texts.Select(text => $"{text.Name} 0 TXT \"{text.Value}\""));
        return string.Join('\n', lines) + "\n";
    }

    private static bool IsPublicWebPort(PortSpec port) => port is { Fixed: 80 or 443, IsPublic: true };

    private static bool IsHostName(string name) =>
        SpecRules.IsHostName(name)
        && name.Split('.').All(label => label.Length <= 63 && !label.StartsWith("pryvd-check", StringComparison.Ordinal));

    private static IEnumerable<string> AddressRecords(string name, IEnumerable<PublicNode> nodes) =>
        nodes
            .SelectMany(node => node.Addresses)
            .Distinct()
            .Select(address => $"{name} {(address.Contains(':') ? "AAAA" : "A")} {address}");

    private static IEnumerable<string> Parents(string name) =>
        Enumerable.Range(0, name.Length).Where(index => name[index] == '.').Select(index => name[(index + 1)..]);

    /// <summary>Returns the pending ACME challenges. That of a name outside the zone is found through a CNAME to the zone's own.</summary>
    private IEnumerable<(string Name, string Value)> Texts(ClusterState state) =>
        (
            from variable in state.Vars.InScope(VarScope.Cluster)
            where !variable.IsSecret && variable.Name.Key.StartsWith($"{TextPrefix}{Challenge}.", StringComparison.Ordinal)
            let host = variable.Name.Key[(TextPrefix.Length + Challenge.Length + 1)..].ToLowerInvariant()
            let isInside = host.EndsWith($".{Name}", StringComparison.Ordinal) && IsHostName(host) && host.Length < 230
            from value in ExtraVar
                .Unquote(variable.Json)
                .Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            where value.Length <= 255 && value.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_')
            select (isInside ? $"{Challenge}.{host[..^(Name.Length + 1)]}" : Challenge, value)
        ).Distinct();
}
