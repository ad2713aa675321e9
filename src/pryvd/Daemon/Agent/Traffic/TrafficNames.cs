using System.Net;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Maps the hosts and addresses in a proxy's log to routes and instances. Unknown hosts and addresses map to an empty name, so
/// that clients cannot create arbitrary metric series.
/// </summary>
internal sealed class TrafficNames
{
    /// <summary>Maps each served host name to its route name.</summary>
    private readonly Dictionary<string, string> _hosts;
    private readonly Dictionary<string, string> _instances = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="addresses">
    /// The resolved IP addresses of the nodes whose address is a host name. A proxy may log either the host name or the IP
    /// address.
    /// </param>
    public TrafficNames(ClusterState state, IReadOnlyDictionary<string, IPAddress> addresses)
    {
        _hosts = RouteTable
            .Build(state)
            .DistinctBy(route => HostPattern.ToWildcard(route.Host))
            .ToDictionary(route => HostPattern.ToWildcard(route.Host), route => route.Host, StringComparer.OrdinalIgnoreCase);
        foreach (var assignment in state.Running.Assignments.All.Where(assignment => assignment.Spec.Routes.Count > 0))
        {
            if (state.Nodes.Find(assignment.Node) is { } node)
            {
                string[] names =
                [
                    node.Name,
                    node.Host,
                    state.InstanceHostOf(node),
                    .. addresses.TryGetValue(node.Host, out var address) ? [address.ToString()] : Array.Empty<string>(),
                ];
                foreach (var port in assignment.AllPorts.Values)
                {
                    Array.ForEach(names, name =>
                        _instances[new HostAndPort(name, port).ToString()] = assignment.Instance.ToString()
                    );
                }
            }
        }
    }

    /// <summary>Returns the route host name or wildcard pattern that matches the requested host, or an empty string.</summary>
    public string Host(string requested) =>
        _hosts.TryGetValue(requested, out var route)
            ? route
            : HostPattern
                .MatchingWildcards(requested)
                .Select(name => _hosts.GetValueOrDefault(name))
                .FirstOrDefault(host => host is not null)
                ?? "";

    /// <summary>Returns the instance at an upstream address, or an empty string.</summary>
    public string Instance(string upstream) => _instances.TryGetValue(upstream, out var instance) ? instance : "";
}
