using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>A connection that a container has, or has just had, to a component in the private network.</summary>
/// <param name="Client">The component of the container.</param>
/// <param name="Server">The component that it connects to.</param>
/// <param name="Service">The part that it connects to, or an empty string if the address belongs to the whole component.</param>
public sealed record ServiceCall(string Client, string Server, string Service)
{
    /// <param name="containers">The addresses of one node's containers on their bridges.</param>
    /// <param name="flows">The connections that the kernel of that node tracks.</param>
    public static IEnumerable<ServiceCall> FindAll(
        ClusterState state,
        IReadOnlyDictionary<InstanceId, Ipv4> containers,
        IEnumerable<Flow> flows
    )
    {
        var clients = containers.ToLookup(container => container.Value, container => container.Key.Parent.Component);
        var servers = state
            .Running.Assignments.All.SelectMany(KeysOf)
            .ToLookup(server => state.AddressOf(server.Key), server => (server.Component, server.Part));
        var calls =
            from flow in flows
            from client in clients[flow.Client.Address]
            from server in servers[flow.Service.Address]
            where client != server.Component
            select new ServiceCall(client, server.Component, server.Part);
        return calls.Distinct();
    }

    private static IEnumerable<(string Key, string Component, string Part)> KeysOf(Assignment assignment)
    {
        var component = assignment.Instance.Component;
        yield return (AddressKeys.Component(component), component, "");
        yield return (AddressKeys.Followers(component), component, "");
        yield return (AddressKeys.Instance(assignment.Instance), component, "");
        foreach (var part in assignment.Spec.Parts)
        {
            yield return (AddressKeys.Part(component, part.Name), component, part.Name);
            yield return (AddressKeys.Container(assignment, part.Name), component, part.Name);
        }
    }
}
