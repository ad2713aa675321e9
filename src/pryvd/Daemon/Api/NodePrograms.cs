using Grpc.Core;
using Pryv.V1;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Membership;
using InstanceState = Pryvd.Model.Components.InstanceState;

namespace Pryvd.Api;

/// <summary>Runs a <see cref="ProgramPreflight"/> on the nodes, and checks that the ports of the proxy are free there.</summary>
internal sealed class NodePrograms(NodeHost host, TestProgramsRequest request, CancellationToken cancel)
{
    private const int MaxOutputBytes = 64 << 10;
    private const int MaxPorts = 2;

    public async Task<TestProgramsReply> TestAllAsync()
    {
        var nodes = host.RequireSession().Store.Read().State.Nodes.Active;
        var replies = await Task.WhenAll(
            nodes.Where(node => !node.IsUnresponsive && node.Role != Model.NodeRole.Witness).Select(TestAsync)
        );
        return new TestProgramsReply
        {
            Problems = { replies.SelectMany(reply => reply.Problems) },
            TakenPorts = { replies.SelectMany(reply => reply.TakenPorts) },
        };
    }

    public async Task<TestProgramsReply> TestHereAsync()
    {
        var name = host.RequireSession().NodeName;
        var preflight = new ProgramPreflight([
            .. Prerequisite.Programs.Where(program => request.Programs.Contains(program.Name)),
        ]);
        var (output, error) = await host.Workloads.RunCommandAsync(
            ["/bin/sh", "-c", preflight.Script],
            ProgramPreflight.Timeout,
            MaxOutputBytes,
            cancel
        );
        var problems = error is null ? preflight.Problems(output) : [$"the check of the available packages {error}."];
        var reply = new TestProgramsReply { Problems = { problems.Select(problem => $"{name}: {problem}") } };
        foreach (var port in request.ProxyPorts.Take(MaxPorts))
        {
            if (await FindOwnerAsync(port) is { } owner)
            {
                reply.TakenPorts.Add($"On {name}, port {port} is taken by {owner}.");
            }
        }

        return reply;
    }

    /// <summary>Returns null if the port is free, or if the proxy has it.</summary>
    private async Task<string?> FindOwnerAsync(int port)
    {
        var session = host.RequireSession();
        var running = session.Store.Read().State.Running;
        var holder = running
            .Assignments.On(new Model.NodeId(session.NodeId))
            .FirstOrDefault(assignment => assignment.Spec.Ports.Any(own => own.Fixed == port));
        if (holder is not null && holder.Instance.Component != FrontDoorFile.Proxy)
        {
            return $"the project {holder.Spec.ProjectName}";
        }

        var hasProxy = holder is { Wanted: true } && running.StatusOf(holder)?.State != InstanceState.Backoff;
        if (hasProxy || !Listeners.IsTaken(port))
        {
            return null;
        }

        // The daemon may not inspect the processes of other users, but its commands may.
        var (sockets, _) = await host.Workloads.RunCommandAsync(
            ["/usr/bin/env", "ss", "-Hltnp", $"sport = :{port}"],
            ProgramPreflight.Timeout,
            MaxOutputBytes,
            cancel
        );
        return sockets.Split('"') is [_, var program, _, ..] ? $"the program {program}" : "another program";
    }

    private async Task<TestProgramsReply> TestAsync(Model.Node node)
    {
        var session = host.RequireSession();
        if (node.Id.Value == session.NodeId)
        {
            return await TestHereAsync();
        }

        try
        {
            return await session
                .Channels.Client(node.Id.Value, node.Address)
                .TestProgramsAsync(request, deadline: DateTime.UtcNow + ProgramPreflight.Timeout, cancellationToken: cancel);
        }
        catch (RpcException skipped) when (skipped.StatusCode == StatusCode.Unavailable)
        {
            return new TestProgramsReply();
        }
    }
}
