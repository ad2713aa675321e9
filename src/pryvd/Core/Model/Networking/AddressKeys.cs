using Pryvd.Model.Components;

namespace Pryvd.Model.Networking;

/// <summary>
/// Builds the keys under which private network addresses are allocated. The keys are persisted, so their format must not change.
/// </summary>
public static class AddressKeys
{
    private const string NodePrefix = "node/";
    private const string ContainerPrefix = "container/";

    public static string Node(NodeId node) => NodePrefix + node.Value;

    public static string Component(string component) => $"component/{component}";

    public static string Followers(string component) => $"followers/{component}";

    public static string Part(string component, string part) => $"part/{component}/{part}";

    public static string Instance(InstanceId instance) => $"instance/{instance.First}";

    /// <summary>
    /// Returns the allocation key for a container's address in the private network. The key includes the node, so a moved
    /// container gets a new address. Connections that still go to the previous node can then be recognized.
    /// </summary>
    public static string Container(Assignment assignment, string part) =>
        $"{ContainerPrefix}{assignment.Instance}/{part}/{assignment.Node.Value}";

    /// <summary>
    /// Whether the key identifies a stable service address, which nodes translate to the address of an instance.
    /// </summary>
    public static bool IsService(string key) =>
        !key.StartsWith(NodePrefix, StringComparison.Ordinal) && !key.StartsWith(ContainerPrefix, StringComparison.Ordinal);

    public static IEnumerable<string> For(Node? node) => node is { IsRemoved: false } ? [Node(node.Id)] : [];

    public static IEnumerable<string> For(Components.Component? component)
    {
        if (component is null)
        {
            return [];
        }

        var keys = component.Spec.Parts.Select(part => Part(component.Name, part.Name)).Prepend(Component(component.Name));
        return component.Spec.IsReplicated ? keys.Append(Followers(component.Name)) : keys;
    }

    public static IEnumerable<string> For(Assignment? assignment)
    {
        if (assignment is null)
        {
            return [];
        }

        var keys = assignment.Spec.Parts.Where(HasOwnNetwork).Select(part => Container(assignment, part.Name));
        return assignment.Instance.Copy == 0 ? keys.Prepend(Instance(assignment.Instance)) : keys;
    }

    /// <summary>Whether one of a component's services runs in a container that has its own IP address.</summary>
    public static bool HasOwnNetwork(PartSpec part) => part is { Image: not null, Network.Length: 0 };

    /// <summary>Returns the address allocated for a key, or null if there is none or the private network is disabled.</summary>
    public static Ipv4? AddressOf(this ClusterState state, string key) =>
        state.Cluster?.Network is { } network && state.Addresses.ByKey.TryGetValue(key, out var offset)
            ? network.At(offset)
            : null;

    /// <summary>Returns the host name or IP address that instances on other nodes use to reach this node's instances.</summary>
    public static string InstanceHostOf(this ClusterState state, Node node) =>
        state.AddressOf(Node(node.Id))?.ToString() ?? node.Host;
}
