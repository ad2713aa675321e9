using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Api;

/// <summary>
/// Adds to a plan what only the machines know: which folders they have, and which ports their own programs use.
/// </summary>
internal sealed class MachineInspection(NodeHost host)
{
    private const int MaxPaths = 256;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    public async Task AddToAsync(
        PlanComponentsReply plan,
        IReadOnlyList<ComponentSpec> specs,
        IEnumerable<string> paths,
        CancellationToken cancel
    )
    {
        var state = host.RequireStore().Read().State;
        var deployed = specs.Select(spec => state.Running.Components.GetValueOrDefault(spec.Name)?.Spec).OfType<ComponentSpec>();
        var request = new TestMachineRequest
        {
            Paths = { paths.Take(MaxPaths) },
            Ports = { specs.SelectMany(PortsOnAllNodes).Except(deployed.SelectMany(PortsOnAllNodes)) },
        };
        if (request.Paths.Count + request.Ports.Count == 0)
        {
            return;
        }

        var nodes = state.Nodes.Active.ToList();
        foreach (var (node, reply) in nodes.Zip(await Task.WhenAll(nodes.Select(node => InspectAsync(node, request, cancel)))))
        {
            if (reply is null)
            {
                var asked = request.Paths.Concat(request.Ports.Select(port => $"port {port}"));
                plan.Notes.Add($"Node {node.Name} did not tell whether it already uses {string.Join(", ", asked)}.");
                continue;
            }

            var own = state
                .Running.Assignments.On(node.Id)
                .Where(instance => specs.Any(spec => spec.Name == instance.Spec.ProjectName))
                .SelectMany(instance => instance.Ports.Values);
            plan.NodePaths.Add(reply.Paths);
            plan.Notes.Add(
                reply
                    .TakenPorts.Except(own)
                    .Select(port =>
                        $"Another program listens on port {port} of node {node.Name}, and cannot be reached from outside once all "
                        + "nodes forward that port. Move the program to another port first, above all if it is sshd."
                    )
            );
        }
    }

    /// <summary>Runs on a thread of its own, because a path on a lost file server can block for minutes.</summary>
    public Task<TestMachineReply> InspectHereAsync(TestMachineRequest request) =>
        Task.Factory.StartNew(
            () =>
                new TestMachineReply
                {
                    Paths = { request.Paths.Take(MaxPaths).Where(path => path.StartsWith('/')).Select(Inspect) },
                    TakenPorts = { request.Ports.Where(Listeners.IsTaken) },
                },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private static IEnumerable<int> PortsOnAllNodes(ComponentSpec spec) =>
        spec.WithAllParts()
            .Ports.Where(port => port is { Exposure: PortExposure.AllNodes, Protocol: not PortProtocol.Udp })
            .Select(port => port.Fixed)
            .OfType<int>();

    private NodePath Inspect(string path)
    {
        var found = new NodePath { Node = host.RequireSession().NodeName, Path = path };
        try
        {
            found.InUse =
                File.Exists(path)
                || (
                    Directory.Exists(path)
                    && (Directory.EnumerateFileSystemEntries(path).Any() || MountTable.Read().FindIn(path) is not null)
                );
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A folder that cannot be read may have data.
            found.InUse = true;
        }

        return found;
    }

    private async Task<TestMachineReply?> InspectAsync(Model.Node node, TestMachineRequest request, CancellationToken cancel)
    {
        var session = host.RequireSession();
        try
        {
            return node.Id.Value == session.NodeId
                ? await InspectHereAsync(request).WaitAsync(Timeout, cancel)
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .TestMachineAsync(request, deadline: DateTime.UtcNow + Timeout, cancellationToken: cancel);
        }
        catch (Exception failure) when (failure is RpcException or TimeoutException && !cancel.IsCancellationRequested)
        {
            return null;
        }
    }
}
