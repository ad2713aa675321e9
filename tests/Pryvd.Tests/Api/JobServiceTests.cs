using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Api;

/// <summary>R9, O3: tests the job API on a leader.</summary>
public sealed class JobServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private static readonly OperateNodeRequest Drain = new() { Node = "n1", Action = "drain", Cause = "new disk" };

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_drain_is_a_job_that_a_watch_follows_to_its_end_and_who_asks_again_gets_the_same()
    {
        // No other node can take this instance, so the drain is still running when the test inspects it.
        await HealthyInstance.PutAsync(Node, "stays", "home: anywhere\n", port: 20_000);
        var id = Assert.Single((await Node.Nodes.OperateNodeAsync(Drain, Ask.InTime)).Versions);
        Assert.Equal(id, Assert.Single((await Node.Nodes.OperateNodeAsync(Drain, Ask.InTime)).Versions));
        var refused = await Ask.RefusedAsync(StatusCode.FailedPrecondition, async () => await Node.Jobs.RollNodesAsync(new RollNodesRequest { Run = "true" }, Ask.InTime));
        Assert.Contains($"job {id} (drain", refused.Status.Detail, StringComparison.Ordinal);
        var draining = (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, Ask.InTime)).Node;
        Assert.Equal(("draining", false), (draining.State, draining.Drained));

        Assert.Contains($"Job {id} (drain) is running", Assert.Single(NodeStatus.Of(Node.Host).Notices), StringComparison.Ordinal);

        using var watch = Node.Jobs.WatchJob(new WatchJobRequest { Id = id }, Ask.InTime);
        var states = new List<Job>();
        while (await watch.ResponseStream.MoveNext(CancellationToken.None))
        {
            states.Add(watch.ResponseStream.Current.Job);
            await (states.Count == 1 ? Node.Jobs.CancelJobAsync(new CancelJobRequest { Id = id }, Ask.InTime).ResponseAsync : Task.CompletedTask);
        }

        Assert.Equal(("running", "cancelled"), (states[0].State, states[^1].State));
        var listed = (await Node.Jobs.ListJobsAsync(new ListJobsRequest(), Ask.InTime)).Jobs[0];
        Assert.Equal(states[^1], listed);
        Assert.Equal(("drain", "node/n1", "new disk"), (listed.Kind, listed.Subjects.Single(), listed.Cause));
        Assert.Equal("ready", (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, Ask.InTime)).Node.State);
    }

    /// <summary>M13: while a node runs the first release, a drain works as it did in that release and can be repeated.</summary>
    [Fact]
    public async Task While_a_node_does_not_know_jobs_a_drain_is_none_and_a_roll_is_refused()
    {
        await using var node = await TestNode.InitAsync();
        await AppliedAsync(node, Make.Envelope(envelope => envelope.CreateToken = new CreateToken { Id = "t1", Hash = Make.TokenHash, Role = "observer", ExpiresMs = node.Session.Time.NowMs + 60_000 }));
        await AppliedAsync(node, Make.Admit("t1", Make.Node("old", "id9", "", 9)));

        Assert.Empty((await node.Nodes.OperateNodeAsync(Drain, Ask.InTime)).Versions);
        Assert.Empty((await node.Nodes.OperateNodeAsync(Drain, Ask.InTime)).Versions);
        var drained = (await node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, Ask.InTime)).Node;
        Assert.Equal(("draining", true), (drained.State, drained.Drained));
        var refused = await Ask.RefusedAsync(StatusCode.FailedPrecondition, async () => await node.Jobs.RollNodesAsync(new RollNodesRequest { Run = "true" }, Ask.InTime));
        Assert.Contains("old (pryvd 0.1)", refused.Status.Detail, StringComparison.Ordinal);
        Assert.Empty(node.Session.Store.Read().State.Jobs);
    }

    [Fact]
    public async Task A_roll_without_sense_or_without_nodes_is_refused()
    {
        await Ask.RefusedAsync(StatusCode.InvalidArgument, async () => await Node.Jobs.RollNodesAsync(new RollNodesRequest(), Ask.InTime));
        await Ask.RefusedAsync(StatusCode.InvalidArgument, async () => await Node.Jobs.RollNodesAsync(new RollNodesRequest { Run = new string('x', 10_000) }, Ask.InTime));
        var refused = await Ask.RefusedAsync(StatusCode.NotFound, async () => await Node.Jobs.RollNodesAsync(new RollNodesRequest { Reboot = true, Tags = { ["rack"] = "r9" } }, Ask.InTime));
        Assert.Contains("No node has rack=r9", refused.Status.Detail, StringComparison.Ordinal);
        refused = await Ask.RefusedAsync(StatusCode.NotFound, async () => await Node.Jobs.RollNodesAsync(new RollNodesRequest { Reboot = true, Ignore = { "shpo" } }, Ask.InTime));
        Assert.Contains("no component 'shpo' to ignore", refused.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_job_that_is_not_there_or_has_ended_is_refused_by_every_method()
    {
        await Ask.RefusedAsync(StatusCode.NotFound, async () => await Node.Jobs.GetJobAsync(new GetJobRequest { Id = 99 }, Ask.InTime));
        await Ask.RefusedAsync(StatusCode.NotFound, async () => await Node.Jobs.CancelJobAsync(new CancelJobRequest { Id = 99 }, Ask.InTime));
        await Ask.RefusedAsync(StatusCode.NotFound, async () => await Node.Jobs.ApproveJobAsync(new ApproveJobRequest { Id = -1 }, Ask.InTime));
        using var watch = Node.Jobs.WatchJob(new WatchJobRequest { Id = 99 }, Ask.InTime);
        await Ask.RefusedAsync(StatusCode.NotFound, () => watch.ResponseStream.MoveNext(CancellationToken.None));
    }

    private static async Task AppliedAsync(TestNode node, CommandEnvelope envelope) =>
        Assert.Equal("ok", ((CommandReply)(await node.Session.ProposeAsync(envelope).WaitAsync(Within.Patience)).Result!).Code);
}
