using System.Collections.Frozen;
using System.Net;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Users;

namespace Pryvd.ServiceDns;

/// <summary>
/// All DNS names that the components' routes define, built from one version of the cluster state. Each host name in a route is a
/// separate DNS zone.
/// </summary>
internal sealed class NameTable
{
    /// <summary>Limits of the DNS wire format.</summary>
    private const int MaxNameLength = 253;
    private const int MaxLabelLength = 63;

    private readonly Dictionary<string, Entry> _building = new(StringComparer.Ordinal);
    private readonly FrozenSet<string> _zones;
    private readonly FrozenDictionary<string, Entry> _names;

    /// <summary>
    /// Names that have subdomains but no records (RFC 8020). These names must not return NXDOMAIN, or resolvers would stop
    /// querying their subdomains.
    /// </summary>
    private readonly FrozenSet<string> _emptyNonTerminals;

    /// <summary>Maps each per-user host pattern, such as {user}.example, to its component.</summary>
    private readonly Dictionary<string, string> _components = new(StringComparer.Ordinal);

    /// <summary>The per-user host patterns that lead to the replicas of users.</summary>
    private readonly HashSet<string> _toReplicas;
    private readonly ClusterState _state;
    private readonly Dictionary<InstanceId, Entry> _homes = [];
    private readonly Func<string, string, InstanceId?> _homeOf;

    /// <summary>Builds the table from the routes in the cluster state.</summary>
    /// <param name="addresses">The IP addresses of each node, keyed by the node's host name.</param>
    /// <param name="homeOf">Returns the instance that stores a user's data, given the component and the user key.</param>
    public NameTable(
        ClusterState state,
        IReadOnlyDictionary<string, IPAddress[]> addresses,
        Func<string, string, InstanceId?> homeOf
    )
    {
        (_state, _homeOf) = (state, homeOf);
        _toReplicas =
        [
            .. from owner in state.Running.Components.Values
            from declared in owner.Spec.Routes
            where UserReplicaRules.IsRouteToReplicas(owner.Spec, declared)
            select HostPattern.ToWildcard(declared.Host),
        ];
        var routes = RouteTable.Build(state);
        var txtVariables = state
            .Vars.InScope(VarScope.Cluster)
            .Where(item =>
                item.Name.Key.StartsWith(TextPrefix, StringComparison.Ordinal) && item is { IsSecret: false, Deleted: false }
            )
            .ToList();
        _zones = routes
            .Select(route => HostPattern.Zone(route.Host))
            .Concat(txtVariables.Select(NameOf))
            .ToFrozenSet(StringComparer.Ordinal);
        foreach (var route in routes)
        {
            var host = HostPattern.ToWildcard(route.Host);
            GetOrAdd(host);
            GetOrAdd(HostPattern.Zone(route.Host));
            foreach (
                var target in route.Targets.Count > 0 ? route.Targets : route.AllTargets.DistinctBy(target => target.Instance)
            )
            {
                // A proxy that learns the port from an SRV record would serve it without the rules.
                if (route.HasRules)
                {
                    GetOrAdd(host).Addresses.UnionWith(addresses[target.NodeHost]);
                    continue;
                }

                Add(host, target, state.Running.Assignments.Find(target.Instance)?.Spec, addresses[target.NodeHost]);
            }

            if (route.Redirect.Length > 0)
            {
                var targets = routes.Where(other => other.Host == route.Redirect).SelectMany(other => other.AllTargets);
                GetOrAdd(host).Addresses.UnionWith(targets.SelectMany(target => addresses[target.NodeHost]));
            }

            if (HostPattern.IsPerUser(route.Host))
            {
                // Prefer the component of the instances that serve this route. They keep their old host names even if the latest
                // spec declares new ones.
                if (
                    (
                        route.AllTargets.Select(target => target.Instance.Component).FirstOrDefault()
                        ?? OwnerOf(state, route.Host)
                    ) is
                    { } component
                )
                {
                    _components[host] = component;
                }

                foreach (var target in route.AllTargets)
                {
                    _homes.TryAdd(target.Instance.First, new Entry());
                    _homes[target.Instance.First].Addresses.UnionWith(addresses[target.NodeHost]);
                }
            }
        }

        txtVariables.ForEach(item => GetOrAdd(NameOf(item)).TxtValues.UnionWith(TxtValuesOf(item.Json)));
        _names = _building.ToFrozenDictionary(StringComparer.Ordinal);
        _emptyNonTerminals = _names
            .Keys.SelectMany(HostPattern.MatchingWildcards)
            .Select(HostPattern.Zone)
            .ToFrozenSet(StringComparer.Ordinal);
    }

    private static string? OwnerOf(ClusterState state, string host) =>
        state.Running.Components.Values.FirstOrDefault(component => component.Spec.Routes.Any(route => route.Host == host))?.Name;

    /// <summary>
    /// Variables with this prefix are served as TXT records, for certificate authorities to query. The rest of the key is the DNS
    /// name.
    /// </summary>
    private const string TextPrefix = Model.Networking.PublicZone.TextPrefix;

    private static string NameOf(ExtraVar item) => item.Name.Key[TextPrefix.Length..].ToLowerInvariant();

    /// <summary>
    /// Splits a variable into one TXT record per line. A certificate for both a name and its wildcard needs two records at once.
    /// </summary>
    private static IEnumerable<string> TxtValuesOf(string json) =>
        ExtraVar.Unquote(json).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Returns the longest zone that contains the name, or null if this server has none.</summary>
    public string? ZoneOf(string name)
    {
        for (var rest = name; ; rest = rest[(rest.IndexOf('.', StringComparison.Ordinal) + 1)..])
        {
            if (_zones.Contains(rest))
            {
                return rest;
            }

            if (!rest.Contains('.', StringComparison.Ordinal))
            {
                return null;
            }
        }
    }

    /// <summary>Returns the records of a DNS name, or null if the name does not exist.</summary>
    public Entry? Find(string name) =>
        _names.GetValueOrDefault(name)
        ?? HostPattern
            .MatchingWildcards(name)
            .Select(pattern => FindByPattern(name, pattern))
            .FirstOrDefault(entry => entry is not null)
        ?? (_emptyNonTerminals.Contains(name) ? new Entry() : null);

    /// <summary>
    /// Resolves a name that matches a wildcard. A user's own host name resolves to the instance that stores the user's data, or
    /// to no address while that instance is down. Returns null for an unknown user.
    /// </summary>
    private Entry? FindByPattern(string name, string pattern)
    {
        if (!_components.TryGetValue(pattern, out var component))
        {
            return _names.GetValueOrDefault(pattern);
        }

        var key = UserName.KeyOf(name[..^(pattern.Length - 1)]);
        if (_homeOf(component, key) is not { } home)
        {
            return null;
        }

        var instance = _toReplicas.Contains(pattern) ? UserReplicaRules.ReadFrom(_state, home, key) : home;
        return _homes.GetValueOrDefault(instance) ?? new Entry();
    }

    /// <summary>
    /// Adds the DNS records for one target of a route. For example, core.example gets address and SRV records.
    /// _http._tcp.core.example gets the SRV records of the port named http. n1.core.example gets the addresses of node n1.
    /// </summary>
    private void Add(string host, RouteTarget target, ComponentSpec? spec, IPAddress[] addresses)
    {
        var node = $"{target.Node}.{host}";
        if (HostPattern.IsPattern(host) || !IsName(node))
        {
            GetOrAdd(host).Addresses.UnionWith(addresses);
            return;
        }

        var service = (node, target.Port);
        GetOrAdd(host).Addresses.UnionWith(addresses);
        GetOrAdd(host).Services.Add(service);
        foreach (
            var port in spec?.Routes.Where(route =>
                    HostPattern.ToWildcard(HostPattern.ForInstance(route.Host, target.Instance)) == host
                )
                .Select(route => route.Port)
                ?? []
        )
        {
            GetOrAdd($"_{port}._tcp.{host}").Services.Add(service);
        }

        if (!_zones.Contains(node))
        {
            GetOrAdd(node).Addresses.UnionWith(addresses);
        }
    }

    private static bool IsName(string name) =>
        name.Length <= MaxNameLength && name.Split('.').All(label => label.Length is > 0 and <= MaxLabelLength);

    private Entry GetOrAdd(string name)
    {
        if (!_building.TryGetValue(name, out var entry))
        {
            _building[name] = entry = new Entry();
        }

        return entry;
    }

    /// <summary>The DNS records of one name. If there are no records, the name exists but has no healthy instance.</summary>
    internal sealed class Entry
    {
        public HashSet<IPAddress> Addresses { get; } = [];

        public HashSet<(string Target, int Port)> Services { get; } = [];

        public HashSet<string> TxtValues { get; } = [];
    }
}
