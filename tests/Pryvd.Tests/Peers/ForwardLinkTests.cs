using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Peers;
using Pryvd.Peers.Links;
using Pryvd.Rpc;
using Pryvd.Tests.Api;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Tests.Peers;

/// <summary>
/// Invariants 5 and 10: a call that is forwarded to the leader is answered, times out, or is refused with a reason.
/// </summary>
public sealed class ForwardLinkTests
{
    private const string Set = "/pryv.v1.Vars/SetVars";
    private static readonly Task StaysLeader = new TaskCompletionSource().Task;

    [Fact]
    public async Task Concurrent_calls_each_get_their_own_answer()
    {
        await using var node = await TestNode.InitAsync();
        var calls = Enumerable
            .Range(0, 200)
            .Select(i => ForwardAsync(node, SetCall(node, $"key{i}", i % 2 == 0 ? "1" : "no json")))
            .ToList();
        var answers = await Task.WhenAll(calls);

        Assert.All(answers.Where((_, i) => i % 2 == 0), answer => Assert.Equal((int)StatusCode.OK, answer.Status));
        Assert.All(answers.Where((_, i) => i % 2 == 1), answer => Assert.Equal((int)StatusCode.InvalidArgument, answer.Status));
        var written = answers
            .Where(answer => answer.Status == 0)
            .Select(answer => WriteReply.Parser.ParseFrom(answer.Reply).Index)
            .ToList();
        Assert.Equal(100, written.Distinct().Count());
    }

    [Fact]
    public async Task An_unknown_method_and_a_call_for_another_node_are_refused_with_the_reason()
    {
        await using var node = await TestNode.InitAsync();
        var unknown = await ForwardAsync(node, new ForwardRequest { Method = "/pryv.v1.Vars/Nothing" });
        var other = new AgentReport { NodeId = "another" }.ToByteString();
        var impersonated = await ForwardAsync(
            node,
            new ForwardRequest { Method = "/pryv.internal.v1.Peer/ReportAgent", Request = other }
        );

        Assert.Equal((int)StatusCode.Unimplemented, unknown.Status);
        Assert.Equal(
            ((int)StatusCode.PermissionDenied, true),
            (impersonated.Status, impersonated.Message.Contains("for itself", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData(new byte[] { 3, 0, 0, 0, 0xFF, 0xFF, 0xFF })]
    [InlineData(new byte[] { 0xFF, 0xFF, 0xFF, 0xFF })]
    [InlineData(new byte[] { 0, 0, 0, 0x7F })]
    public async Task A_malformed_call_closes_the_link_with_the_reason(byte[] nonsense)
    {
        await using var node = await TestNode.InitAsync();
        using var deadline = new CancellationTokenSource(Within.DefaultTimeout);
        var link = await node.Session.Channels.LinkAsync(
            node.Session.NodeId,
            node.Host.Address,
            PeerProtocol.Calls,
            deadline.Token
        );
        await using var stream = link.Stream;
        await stream.WriteAsync(nonsense, deadline.Token);
        var answer = ForwardAnswer.Parser.ParseFrom(
            await LinkRecords.ReadFirstAsync(
                System.IO.Pipelines.PipeReader.Create(stream),
                LinkRecords.MaxAnswerBytes,
                deadline.Token
            )
        );

        Assert.Equal((0, (int)StatusCode.Internal), (answer.Id, answer.Reply.Status));
        Assert.Contains("Malformed message", answer.Reply.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_call_fails_on_timeout_cancellation_or_leader_change()
    {
        using var link = new ForwardLink(_ => Task.FromResult(new OpenLink(new SilentStream(), CancellationToken.None)));
        using var caller = new CancellationTokenSource();
        var late = link.CallAsync(new ForwardRequest(), CallDeadline.For(TimeSpan.Zero, StaysLeader, CancellationToken.None));
        var cancelled = link.CallAsync(new ForwardRequest(), CallDeadline.For(Within.DefaultTimeout, StaysLeader, caller.Token));
        var moved = link.CallAsync(
            new ForwardRequest(),
            CallDeadline.For(Within.DefaultTimeout, Task.CompletedTask, CancellationToken.None)
        );
        var waiting = link.CallAsync(
            new ForwardRequest(),
            CallDeadline.For(Within.DefaultTimeout, StaysLeader, CancellationToken.None)
        );
        await caller.CancelAsync();

        await Assert.ThrowsAsync<TimeoutException>(() => late.WaitAsync(Within.DefaultTimeout));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Within.DefaultTimeout));
        Assert.Equal(
            StatusCode.Unavailable,
            (await Assert.ThrowsAsync<RpcException>(() => moved.WaitAsync(Within.DefaultTimeout))).StatusCode
        );
        Assert.False(waiting.IsCompleted);
    }

    [Fact]
    public async Task A_broken_link_fails_pending_calls_and_accepts_no_new_ones()
    {
        using var closed = new CancellationTokenSource();
        using var link = new ForwardLink(_ => Task.FromResult(new OpenLink(new SilentStream(), closed.Token)));
        var waiting = link.CallAsync(
            new ForwardRequest(),
            CallDeadline.For(Within.DefaultTimeout, StaysLeader, CancellationToken.None)
        );
        await closed.CancelAsync();

        await Assert.ThrowsAsync<RpcException>(() => waiting.WaitAsync(Within.DefaultTimeout));
        Assert.True(link.IsBroken);
        await Assert.ThrowsAsync<RpcException>(() =>
            link.CallAsync(new ForwardRequest(), CallDeadline.For(Within.DefaultTimeout, StaysLeader, CancellationToken.None))
        );
    }

    private static Task<ForwardReply> ForwardAsync(TestNode node, ForwardRequest request) =>
        node.Session.Forwarding.CallAsync(
            new PeerEndpoint(node.Session.NodeId, node.Host.Address),
            request,
            CallDeadline.For(Within.DefaultTimeout, StaysLeader, CancellationToken.None)
        );

    private static ForwardRequest SetCall(TestNode node, string key, string json)
    {
        var request = TestCalls.Set("", key, json);
        RequestIds.Ensure(request, node.Session.Store.Applied);
        return new ForwardRequest
        {
            Method = Set,
            Request = request.ToByteString(),
            Actor = ActorMessage.ToProto(new Actor("n1", 0, 1)),
        };
    }

    /// <summary>A connection that accepts all writes and never responds.</summary>
    private sealed class SilentStream : MemoryStream
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return 0;
        }
    }
}
