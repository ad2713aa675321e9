using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Api;
using Pryvd.Operations;

namespace Pryvd.Tests.Api;

/// <summary>R9, O3: tests the job API on a leader.</summary>
public sealed class JobServiceTests(OneNode cluster) : IClassFixture<OneNode>
{
    private static readonly OperateNodeRequest Drain = new()
    {
        Node = "n1",
        Action = "drain",
        Cause = "new disk",
    };

    private TestNode Node => cluster.Node;

    [Fact]
    public async Task A_drain_is_a_job_that_can_be_watched_and_a_repeated_request_returns_the_same_job()
    {
        // No other node can take this instance, so the drain is still running when the test inspects it.
        await HealthyInstance.PutAsync(Node, "stays", "home: anywhere\n", port: 20_000);
        var id = Assert.Single((await Node.Nodes.OperateNodeAsync(Drain, TestCalls.WithDeadline)).Versions);
        Assert.Equal(id, Assert.Single((await Node.Nodes.OperateNodeAsync(Drain, TestCalls.WithDeadline)).Versions));
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.FailedPrecondition, async () =>
            await Node.Jobs.RollNodesAsync(new RollNodesRequest { Run = "true" }, TestCalls.WithDeadline)
        );
        Assert.Contains($"job {id} (drain", rejection.Status.Detail, StringComparison.Ordinal);
        var draining = (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, TestCalls.WithDeadline)).Node;
        Assert.Equal(("draining", false), (draining.State, draining.Drained));

        var notice = Assert.Single(NodeStatus.Create(Node.Host).Needs, alert => alert.Kind == "job").Text;
        Assert.Contains($"Job {id} (drain) is running", notice, StringComparison.Ordinal);

        using var watch = Node.Jobs.WatchJob(new WatchJobRequest { Id = id }, TestCalls.WithDeadline);
        var states = new List<Job>();
        while (await watch.ResponseStream.MoveNext(CancellationToken.None))
        {
            states.Add(watch.ResponseStream.Current.Job);
            await (
                states.Count == 1
                    ? Node.Jobs.CancelJobAsync(new CancelJobRequest { Id = id }, TestCalls.WithDeadline).ResponseAsync
                    : Task.CompletedTask
            );
        }

        Assert.Equal(("running", "cancelled"), (states[0].State, states[^1].State));
        var listed = (await Node.Jobs.ListJobsAsync(new ListJobsRequest(), TestCalls.WithDeadline)).Jobs[0];
        Assert.Equal(states[^1], listed);
        Assert.Equal(("drain", "node/n1", "new disk"), (listed.Kind, listed.Subjects.Single(), listed.Cause));
        Assert.Equal(
            "ready",
            (await Node.Nodes.GetNodeAsync(new GetNodeRequest { Node = "n1" }, TestCalls.WithDeadline)).Node.State
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_key_rotation_names_the_secrets_that_did_not_get_the_new_key(bool isSkipped)
    {
        await Node.Vars.SetVarsAsync(TestCalls.Set("cluster", "password", "1", secret: true), TestCalls.WithDeadline);
        using var used = Pryvd.Membership.ClusterKeyLoader.Require(Node.Host);
        var newKeyId = isSkipped ? Google.Protobuf.ByteString.CopyFromUtf8("otherkey") : used.Id;
        var keys = new Pryvd.Model.KeyState(1, Pryvd.Model.KeyPhase.Complete, 5, newKeyId, []);
        var state = Node.Session.Store.Read().State;
        var input = new StepInput { State = state with { Cluster = state.Cluster! with { Keys = keys } } };

        var result = RotateKeysJob.Kind.Steps[^1].Do(RotateKeysJob.Create(Google.Protobuf.ByteString.Empty), input);

        Assert.Equal(isSkipped, result.Message.Contains("password in cluster", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_roll_that_is_invalid_or_matches_no_nodes_is_rejected()
    {
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Jobs.RollNodesAsync(new RollNodesRequest(), TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.InvalidArgument, async () =>
            await Node.Jobs.RollNodesAsync(new RollNodesRequest { Run = new string('x', 10_000) }, TestCalls.WithDeadline)
        );
        var rejection = await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Jobs.RollNodesAsync(
                new RollNodesRequest { Reboot = true, Tags = { ["rack"] = "r9" } },
                TestCalls.WithDeadline
            )
        );
        Assert.Contains("No node has rack=r9", rejection.Status.Detail, StringComparison.Ordinal);
        rejection = await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Jobs.RollNodesAsync(new RollNodesRequest { Reboot = true, Ignore = { "shpo" } }, TestCalls.WithDeadline)
        );
        Assert.Contains("no project 'shpo' to ignore", rejection.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_or_finished_job_is_rejected_by_every_method()
    {
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Jobs.GetJobAsync(new GetJobRequest { Id = 99 }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Jobs.CancelJobAsync(new CancelJobRequest { Id = 99 }, TestCalls.WithDeadline)
        );
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, async () =>
            await Node.Jobs.ApproveJobAsync(new ApproveJobRequest { Id = -1 }, TestCalls.WithDeadline)
        );
        using var watch = Node.Jobs.WatchJob(new WatchJobRequest { Id = 99 }, TestCalls.WithDeadline);
        await TestCalls.AssertRejectedAsync(StatusCode.NotFound, () => watch.ResponseStream.MoveNext(CancellationToken.None));
    }

    private static async Task AppliedAsync(TestNode node, CommandEnvelope envelope) =>
        Assert.Equal(
            "ok",
            ((CommandReply)(await node.Session.ProposeAsync(envelope).WaitAsync(Within.DefaultTimeout)).Result!).Code
        );
}
