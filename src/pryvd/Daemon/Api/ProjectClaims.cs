using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Network;

namespace Pryvd.Api;

/// <summary>
/// Keeps the credential of a project from taking what the projects of a namespace can share: host names, ports and networks.
/// The project keeps what a credential with more rights has given it. Messages do not name the other project.
/// </summary>
internal static class ProjectClaims
{
    public static string? FindForeign(Grant grant, ClusterState state, ComponentSpec spec)
    {
        if (grant.Projects.Count == 0)
        {
            return null;
        }

        // Instances count too, because they keep the routes and ports of their own version until they are updated.
        var isOwn = state
            .Running.Components.Values.Select(component => component.Spec)
            .Concat(state.Running.Assignments.All.Select(assignment => assignment.Spec))
            .Where(item => NamespaceName.OfComponent(item.Name) == grant.Namespace)
            .ToLookup(item => grant.CoversComponent(state.Running, item.Name), item => item.WithAllParts());
        var (wanted, own, others) = (spec.WithAllParts(), isOwn[true], isOwn[false]);

        var foreignHosts = others.SelectMany(HostsOf).Distinct().ToList();
        var host = HostsOf(wanted)
            .Except(own.SelectMany(HostsOf))
            .FirstOrDefault(name => foreignHosts.Exists(other => HostOwnership.Overlap(name, other)));
        if (host is not null)
        {
            return $"another project has the host name {host}; choose another name";
        }

        if (PortsOf(wanted).Except(own.SelectMany(PortsOf)).Intersect(others.SelectMany(PortsOf)).ToList() is [var port, ..])
        {
            return $"another project has port {port} of the nodes; choose another number";
        }

        // A compose file's own networks are called PROJECT_NETWORK, and lead nowhere until another project joins them.
        var prefix = $"{NamespaceName.Local(wanted.Name)}_";
        var joined = others.SelectMany(NetworksOf).ToHashSet(StringComparer.Ordinal);
        var added = NetworksOf(wanted).Except(own.SelectMany(NetworksOf)).Except([$"{prefix}default"]);
        return
            added.FirstOrDefault(name => !name.StartsWith(prefix, StringComparison.Ordinal) || joined.Contains(name))
                is { } network
            ? $"the network {network} leads to other projects, so the first deploy with it needs a credential for the namespace"
            : null;
    }

    private static IEnumerable<string> HostsOf(ComponentSpec spec) => spec.Routes.Select(route => route.Host);

    private static IEnumerable<int> PortsOf(ComponentSpec spec) => spec.Ports.Select(port => port.Fixed).OfType<int>();

    private static IEnumerable<string> NetworksOf(ComponentSpec spec) =>
        spec.ProcessSpecs.SelectMany(process => new NetworkMember(spec, process, IsInternal: false).Networks);
}
