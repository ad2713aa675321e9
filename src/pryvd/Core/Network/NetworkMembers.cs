using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Networking;

namespace Pryvd.Network;

/// <summary>Creates the <see cref="NetworkMember"/>s of one state of the cluster.</summary>
internal sealed class NetworkMembers(ClusterState state)
{
    /// <summary>The components that declare each internal network.</summary>
    private readonly ILookup<(string Namespace, string Network), Component> _declared = (
        from component in state.Running.Components.Values
        from part in component.Spec.Parts
        from network in part.InternalNetworks
        select (Key: (NamespaceName.OfComponent(component.Name), network), Component: component)
    ).ToLookup(item => item.Key, item => item.Component);

    public static bool AnyIsolated(ClusterState state) =>
        state.Running.Components.Values.Any(component => component.Spec.Parts.Any(part => part.IsIsolated));

    /// <summary>Returns the services of a component whose containers have an address of their own.</summary>
    public IEnumerable<NetworkMember> ClientsIn(ComponentSpec spec) =>
        spec.Parts.Where(AddressKeys.HasOwnNetwork).Select(part => Create(spec, part));

    /// <summary>A container in the network of another one has the networks of that one.</summary>
    public NetworkMember Create(ComponentSpec spec, ProcessSpec process)
    {
        if (spec.Parts.FirstOrDefault(part => part.Name == process.Network) is { } host)
        {
            process = host with { AllowFrom = [.. host.AllowFrom, .. process.AllowFrom] };
        }

        var member = new NetworkMember(spec, process, IsInternal: false);
        return member with { IsInternal = process.IsIsolated && member.Networks.All(network => IsInternal(member, network)) };
    }

    /// <summary>As in compose, the project that was there first defines a shared network.</summary>
    private bool IsInternal(NetworkMember member, string network)
    {
        var own = state.Running.Components.GetValueOrDefault(member.Project);
        return member.Process.InternalNetworks.Contains(network)
            || _declared[(member.Namespace, network)].Any(other => own is null || other.Created < own.Created);
    }
}
