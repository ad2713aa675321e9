using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Network;

namespace Pryvd.Alerts;

/// <summary>
/// Builds alerts about the private network, and about ports that are exposed because the private network is disabled.
/// </summary>
internal static class NetworkAlerts
{
    public static IEnumerable<Notice> Collect(ClusterState state) =>
        state.Cluster?.Network is null
            ? Exposed(state)
            : state.Nodes.Active.Where(node => !node.IsUnresponsive).SelectMany(For).Concat(ExposedProjects.Collect(state));

    /// <summary>Returns the alerts that one node reports.</summary>
    public static IEnumerable<Notice> For(Node node)
    {
        if (node.Warnings.FirstOrDefault(warning => warning.Kind == NodeWarningKind.NetworkSetupFailed) is { } failure)
        {
            yield return new Notice(
                AlertCode.NetworkSetupFailed,
                $"network/{node.Name}",
                $"{node.Name} cannot set up the private network: {Sentence.WithPeriod(failure.Subject)}"
            );
        }

        var peers = node.Warnings.Where(warning => warning.Kind == NodeWarningKind.NetworkLinkBroken).ToList();
        if (peers.Count > 0)
        {
            yield return new Notice(
                AlertCode.NetworkLinkBroken,
                $"network/{node.Name}",
                $"The private network does not work from {node.Name} to {string.Join(", ", peers.Select(peer => peer.Subject))}. "
                    + "'pryvd network status' shows the probable cause."
            );
        }
    }

    /// <summary>Returns the note on a component's ports, unless the running version has the same one.</summary>
    public static string? NoteForChange(ClusterState state, ComponentSpec spec)
    {
        var note = NoteFor(state, spec);
        return state.Running.Components.GetValueOrDefault(spec.Name) is { } current && NoteFor(state, current.Spec) == note
            ? null
            : note;
    }

    /// <summary>Returns a note if a project relies on networks that only the private network can keep apart.</summary>
    public static string? NoteForNetworks(ClusterState state, ComponentSpec spec) =>
        state.Cluster?.Network is null
        && new NetworkMembers(state).ClientsIn(spec.WithAllParts()).ToList() is var services
        && services.Exists(one => one.IsInternal || !services.TrueForAll(one.SharesNetworkWith))
            ? $"The networks of {spec.Name} do not restrict its services while the private network is off. 'pryvd network enable' "
                + "turns it on."
            : null;

    /// <summary>
    /// Returns a note that lists the component's ports that are reachable from outside the cluster, or null if there are none.
    /// </summary>
    public static string? NoteFor(ClusterState state, ComponentSpec spec)
    {
        var isOn = state.Cluster?.Network is not null;
        if (!isOn && spec.Ports.FirstOrDefault(port => port.Exposure == PortExposure.AllNodes) is { } everywhere)
        {
            return $"Port {everywhere.Fixed} of {spec.Name} answers only on its own node, because 'public: all_nodes' needs the "
                + "private network. 'pryvd network enable' turns it on.";
        }

        var ports = spec.Ports.Where(port => !port.IsLocal && port.IsPublic == isOn).ToList();
        var list = string.Join(
            ", ",
            ports.Select(port => port.Fixed is { } number ? $"{number} (named {port.Name})" : port.Name)
        );
        if (ports.Count == 0)
        {
            return null;
        }

        if (isOn)
        {
            return $"These ports of {spec.Name} are open outside the cluster: {list}. 'public: false' closes a port.";
        }

        return state.Nodes.Active.FirstOrDefault(node => NetworkChecks.IsPublicAddress(node.Host)) is { } exposed
            ? $"These ports of {spec.Name} are open on public addresses such as {exposed.Host}, unless a firewall blocks them: "
                + $"{list}. 'pryvd network enable' closes them."
            : null;
    }

    private static IEnumerable<Notice> Exposed(ClusterState state) =>
        from port in NetworkChecks.ExposedPorts(state).DistinctBy(port => port.Instance.Component)
        select new Notice(
            AlertCode.PortExposed,
            $"ports/{port.Instance.Component}",
            $"Port {port.Number} of {state.NameOf(port.Instance)} is open on the public address {port.Node.Host}, unless a firewall blocks it. "
                + "'pryvd network enable' closes such ports; 'public: true' marks a port that is meant to be open."
        );
}
