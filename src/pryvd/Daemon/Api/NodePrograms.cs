using Grpc.Core;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;

namespace Pryvd.Api;

/// <summary>Runs a <see cref="ProgramPreflight"/> on the nodes.</summary>
internal sealed class NodePrograms(NodeHost host, TestProgramsRequest request, CancellationToken cancel)
{
    private const int MaxOutputBytes = 64 << 10;

    public async Task<TestProgramsReply> TestAllAsync()
    {
        var nodes = host.RequireSession().Store.Read().State.Nodes.Active;
        var replies = await Task.WhenAll(
            nodes.Where(node => !node.IsUnresponsive && node.Role != Model.NodeRole.Witness).Select(TestAsync)
        );
        return new TestProgramsReply { Problems = { replies.SelectMany(reply => reply.Problems) } };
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
        return new TestProgramsReply { Problems = { problems.Select(problem => $"{name}: {problem}") } };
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
