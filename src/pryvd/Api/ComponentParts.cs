using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>Queries and restarts the parts of instances. Only an instance's own node knows the status of its parts.</summary>
internal sealed class ComponentParts(NodeHost host)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Resolves a name to exactly one instance or part, using the local state.</summary>
    /// <exception cref="RpcException">The name matches none, or several.</exception>
    public static InstanceId Meant(NodeHost host, string name)
    {
        var meant = MeantProgram.Of(host.RequireStore().Read().State.Running, name);
        return meant.Found ?? throw (meant.IsUnknown ? Errors.NotFound(meant.Problem) : Errors.Invalid(meant.Problem));
    }

    /// <summary>Adds the status of each part to the message. A part whose node does not report it is shown as unknown.</summary>
    public async Task AddAsync(ClusterState state, Pryv.V1.Component component, bool isStale, CancellationToken cancel)
    {
        var orders = state.Running.Assignments.Of(component.Name).Where(order => order.Spec.Parts.Count > 0).ToDictionary(order => order.Instance.ToString());
        var nodes = isStale ? [] : orders.Values.Select(order => order.Node).Distinct().Select(node => state.Nodes.Find(node)).OfType<Node>().Where(node => node is { IsSilent: false, IsGone: false });
        var said = (await Task.WhenAll(nodes.Select(node => AskAsync(node, component.Name, cancel)))).SelectMany(reply => reply.Parts).DistinctBy(part => part.Id).ToDictionary(part => part.Id);
        foreach (var instance in component.Instances.Where(instance => orders.ContainsKey(instance.Id)))
        {
            var order = orders[instance.Id];
            foreach (var (name, _) in order.Spec.PartPrograms)
            {
                var shown = said.GetValueOrDefault($"{instance.Id}/{name}") ?? new Part { Id = $"{instance.Id}/{name}", State = ComponentMessages.Unknown };
                shown.Ports.Add(order.Spec.Ports.Where(port => port.Part == name && order.Ports.ContainsKey(port.Name)).ToDictionary(port => port.Name, port => order.Ports[port.Name]));
                instance.PartStates.Add(shown);
            }
        }
    }

    public Task<RestartPartReply> RestartAsync(RestartPartRequest request, ServerCallContext context)
    {
        InstanceNode.RequireOperator(host.RequireSession());
        var part = Meant(host, request.Part);
        if (part.Part.Length == 0)
        {
            throw Errors.Invalid($"{part} has no parts; 'pryvd component restart {part}' restarts it.");
        }

        request.Part = part.ToString();
        AuditLog.SetSubject(context, $"instance/{part}");
        return InstanceNode.AskAsync(
            host, part.Whole, "it alone can restart a part of it", () => host.Workloads.RestartPartAsync(request, context.CancellationToken),
            node => node.RestartPartAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken));
    }

    private async Task<ReadPartsReply> AskAsync(Node node, string component, CancellationToken cancel)
    {
        var session = host.RequireSession();
        var request = new ReadPartsRequest { Component = component };
        try
        {
            return node.Id.Value == session.NodeId
                ? await host.Workloads.ReadPartsAsync(request, cancel)
                : await session.Channels.Client(node.Id.Value, node.Address).ReadPartsAsync(request, deadline: DateTime.UtcNow + Patience, cancellationToken: cancel).ResponseAsync;
        }
        catch (Exception silent) when (silent is RpcException or TimeoutException && !cancel.IsCancellationRequested)
        {
            return new ReadPartsReply();
        }
    }
}
