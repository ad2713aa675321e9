using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Tests.Api;

/// <summary>Records instances in the cluster state without an agent that runs them.</summary>
internal static class HealthyInstance
{
    /// <summary>Applies a new component, places its instances on a node and records them as healthy.</summary>
    /// <param name="node">The leader.</param>
    /// <param name="component">Name of the component.</param>
    /// <param name="more">Additional lines for the component file, which already defines the port http.</param>
    /// <param name="port">Number of that port for the first instance. The other instances get the following numbers.</param>
    /// <param name="count">Number of instances.</param>
    /// <param name="on">Name of the node to place the instances on.</param>
    public static async Task PutAsync(
        TestNode node,
        string component,
        string more,
        int port,
        int count = 1,
        string on = "n1",
        bool isOnEachNode = false
    )
    {
        var file = new ComponentFile
        {
            Name = "test.yaml",
            Yaml =
                $"component: {component}\ncommand: [/bin/x]\ncount: {(isOnEachNode ? "each_node" : count)}\nports: {{ http: auto }}\n{more}",
        };
        await new Components.ComponentsClient(node.Channel).ApplyComponentsAsync(
            new ApplyComponentsRequest
            {
                Files = { file },
                Namespace = NamespaceName.IsQualified(component) ? NamespaceName.OfComponent(component) : "",
            },
            TestCalls.WithDeadline
        );
        var self = node.Session.Store.Read().State.Nodes.Active.Single(item => item.Name == on);
        var placements = Enumerable
            .Range(0, count)
            .Select(ordinal => new Decision
            {
                Component = component,
                Ordinal = ordinal,
                Action = "place",
                Ports = { ["http"] = port + ordinal },
                Reason = "test",
                ComponentVersion = 1,
            });
        var placed = await PlaceAsync(node, on, [.. placements]);
        var healthy = Enumerable
            .Range(0, count)
            .Select(ordinal => new StatusRecord
            {
                Component = component,
                Ordinal = ordinal,
                Generation = placed.Index,
                SpecVersion = 1,
                State = "healthy",
            });
        await CommitAsync(node, envelope => envelope.RecordStatuses = new RecordStatuses
            {
                Nodes =
                {
                    new NodeStatuses { NodeId = self.Id.Value, Statuses = { healthy } },
                },
            });
    }

    /// <summary>
    /// Commits placements on the named node. A new node still updates its own record, which makes the cluster reject the
    /// placements. They are then proposed again, as the planner would do.
    /// </summary>
    public static async Task<CommandReply> PlaceAsync(TestNode node, string on, params Decision[] placements)
    {
        Pryvd.Model.Node Target() => node.Session.Store.Read().State.Nodes.FindActive(on)!;
        while (true)
        {
            var target = Target();
            foreach (var placement in placements)
            {
                (placement.NodeId, placement.NodeChanged) = (target.Id.Value, target.Changed.Value);
            }

            var reply = await CommitAsync(node, envelope => envelope.Decide = new Decide { Decisions = { placements } });
            if (reply.Refused.Count == 0 || Target().Changed == target.Changed)
            {
                Assert.Empty(reply.Refused);
                return reply;
            }
        }
    }

    private static Task<CommandReply> CommitAsync(TestNode node, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Actor("n1", -1, 0), "test");
        fill(envelope);
        return LeaderCalls.ProposeAsync(node.Session, envelope);
    }
}
