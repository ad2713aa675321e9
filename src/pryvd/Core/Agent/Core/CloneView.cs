using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Computes the ports, replica role and node information that the programs of a cloned component see.</summary>
internal static class CloneView
{
    private const string Loopback = "127.0.0.1";

    /// <summary>
    /// If the component is a clone, returns the assignment with the ports and replica role that the clone's programs should see.
    /// Otherwise returns the assignment unchanged.
    /// </summary>
    public static Assignment AssignmentOf(Assignment assignment)
    {
        if (assignment.Spec.Cloned is not { } clone)
        {
            return assignment;
        }

        var ports = assignment.Ports.ToDictionary(
            port => port.Key,
            port => clone.IsIsolated ? clone.Ports.GetValueOrDefault(port.Key, port.Value) : port.Value
        );
        return assignment with
        {
            Ports = new SortedDictionary<string, int>(ports, StringComparer.Ordinal),
            Role = clone.IsPrimary ? InstanceRole.Primary : assignment.Role,
        };
    }

    /// <summary>
    /// Returns the description of this node that an instance's programs receive. The programs of an isolated clone see only a
    /// loopback address.
    /// </summary>
    public static AgentSelf SelfOf(Assignment assignment, AgentSelf self) =>
        assignment.Spec.Cloned is { IsIsolated: true }
            ? self with
            {
                Address = Loopback,
                Bind = Loopback,
                StatsdPort = null,
            }
            : self;

    /// <summary>Returns the TCP ports that the node forwards into the network of an isolated clone.</summary>
    public static IReadOnlyList<PublishedPort> ForwardedPorts(Assignment assignment, AgentSelf self)
    {
        if (assignment.Spec.Cloned is not { IsIsolated: true })
        {
            return [];
        }

        var inside = AssignmentOf(assignment).Ports;
        return
        [
            .. assignment
                .Spec.Ports.Where(port => port.Part == assignment.Instance.Part && port.Protocol != PortProtocol.Udp)
                .Select(port => new PublishedPort(
                    assignment.Ports[port.Name],
                    port.Inside ?? inside[port.Name],
                    self.Bind,
                    PortProtocol.Tcp
                )),
        ];
    }
}
