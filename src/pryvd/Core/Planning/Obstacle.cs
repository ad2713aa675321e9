using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;

namespace Pryvd.Planning;

/// <summary>
/// Describes why a node cannot accept an instance. Nodes with the same problem get identical text, so that the reasons can be
/// grouped.
/// </summary>
internal static class Obstacle
{
    /// <param name="parallel">Maximum number of instances that may be starting on the node, or null for no limit.</param>
    public static string? Find(NodeSlot slot, ComponentSpec spec, InstanceId instance, int? parallel) =>
        slot.Ineligibility ?? FindInTags(slot, spec) ?? FindInCapacity(slot, spec, instance, Resources.None, parallel);

    public static string? FindInTags(NodeSlot slot, ComponentSpec spec) =>
        spec.Constraints.FirstOrDefault(constraint => !Tags.Meets(slot, constraint)) is { } missed
            ? $"the node's tags do not meet '{Tags.Text(missed)}'"
            : FindInArchitecture(slot, spec);

    /// <param name="current">The resources that the instance already has on the node.</param>
    public static string? FindInCapacity(NodeSlot slot, ComponentSpec spec, InstanceId instance, Resources current, int? parallel)
    {
        // The search for a node tests the tags of whole groups of nodes, which do not reflect this rule.
        if ((FindInArchitecture(slot, spec) ?? slot.FindShortage(spec.Resources, current)) is { } shortage)
        {
            return shortage;
        }

        if (!slot.Has(instance) && FindInHardware(slot, spec) is { } missing)
        {
            return missing;
        }

        if (slot.HasOtherCopyOf(instance))
        {
            return "the node has another of its replicas";
        }

        for (var i = 0; i < spec.Ports.Count; i++)
        {
            if (spec.Ports[i].Fixed is { } number && slot.HolderOf(number, instance) is { } holder)
            {
                if (
                    holder.Component == Model.Networking.ServingNodes.Proxy
                    && number is 80 or 443
                    && !NamespaceName.IsQualified(instance.Component)
                )
                {
                    return $"port {number} is taken by the proxy (use a route instead, publish another port, or run 'pryvd delete proxy')";
                }

                return NamespaceName.OfComponent(holder.Component) == NamespaceName.OfComponent(instance.Component)
                    ? $"port {number} is taken by {holder.Component}"
                    : $"port {number} is taken by another namespace";
            }

            if (spec.Ports[i].Fixed is { } wanted && slot.ForwardedTo(wanted, instance) is { } target)
            {
                return NamespaceName.IsQualified(instance.Component)
                    ? $"port {wanted} is taken by another namespace"
                    : $"port {wanted} is forwarded to {target.Component} until you move that project";
            }
        }

        return slot.Starting >= parallel ? $"the node is already starting {parallel} projects" : null;
    }

    public static string? FindInHardware(NodeSlot slot, ComponentSpec spec) =>
        slot.MissingHardware.Count > 0 && MachineNeeds.HardwareOf(spec).FirstOrDefault(slot.MissingHardware.Contains) is { } kind
            ? $"the node lacks the hardware '{kind}'"
            : null;

    private static string? FindInArchitecture(NodeSlot slot, ComponentSpec spec) =>
        slot.ArchitecturesInUse is { } inUse ? Model.Architectures.FindObstacle(inUse, slot.Node, spec) : null;
}
