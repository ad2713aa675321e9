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
    public async Task Calls_that_are_under_way_together_each_get_their_own_answer()
    {
        await using var node = await TestNode.InitAsync();
        var calls = Enumerable.Range(0, 200).Select(i => AskAsync(node, SetCall(node, $"key{i}", i % 2 == 0 ? "1" : "no json"))).ToList();
        var answers = await Task.WhenAll(calls);

        Assert.All(answers.Where((_, i) => i % 2 == 0), answer => Assert.Equal((int)StatusCode.OK, answer.Status));
        Assert.All(answers.Where((_, i) => i % 2 == 1), answer => Assert.Equal((int)StatusCode.InvalidArgument, answer.Status));
        var written = answers.Where(answer => answer.Status == 0).Select(answer => WriteReply.Parser.ParseFrom(answer.Reply).Index).ToList();
        Assert.Equal(100, written.Distinct().Count());
    }

    [Fact]
    public async Task What_the_leader_does_not_know_and_what_is_asked_for_another_node_is_refused_with_the_reason()
    {
        await using var node = await TestNode.InitAsync();
        var unknown = await AskAsync(node, new ForwardRequest { Method = "/pryv.v1.Vars/Nothing" });
        var other = new AgentReport { NodeId = "another" }.ToByteString();
        var spokenFor = await AskAsync(node, new ForwardRequest { Method = "/pryv.internal.v1.Peer/ReportAgent", Request = other });

        Assert.Equal((int)StatusCode.Unimplemented, unknown.Status);
        Assert.Equal(((int)StatusCode.PermissionDenied, true), (spokenFor.Status, spokenFor.Message.Contains("for itself", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(new byte[] { 3, 0, 0, 0, 0xFF, 0xFF, 0xFF })]
    [InlineData(new byte[] { 0xFF, 0xFF, 0xFF, 0xFF })]
    [InlineData(new byte[] { 0, 0, 0, 0x7F })]
    public async Task What_is_no_call_ends_the_link_with_the_reason(byte[] nonsense)
    {
        await using var node = await TestNode.InitAsync();
        using var deadline = new CancellationTokenSource(Within.Patience);
        var link = await node.Session.Channels.LinkAsync(node.Session.NodeId, node.Host.Address, PeerProtocol.Calls, deadline.Token);
        await using var stream = link.Stream;
        await stream.WriteAsync(nonsense, deadline.Token);
        var answer = ForwardAnswer.Parser.ParseFrom(
            await LinkRecords.FirstAsync(System.IO.Pipelines.PipeReader.Create(stream), LinkRecords.MaxAnswerBytes, deadline.Token));

        Assert.Equal((0, (int)StatusCode.Internal), (answer.Id, answer.Reply.Status));
        Assert.Contains("Malformed message", answer.Reply.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_call_is_given_up_when_its_time_is_over_its_caller_gone_or_another_leads()
    {
        using var link = new ForwardLink(_ => Task.FromResult(new OpenLink(new Silence(), CancellationToken.None)));
        using var gone = new CancellationTokenSource();
        var late = link.CallAsync(new ForwardRequest(), CallPatience.For(TimeSpan.Zero, StaysLeader, CancellationToken.None));
        var cancelled = link.CallAsync(new ForwardRequest(), CallPatience.For(Within.Patience, StaysLeader, gone.Token));
        var moved = link.CallAsync(new ForwardRequest(), CallPatience.For(Within.Patience, Task.CompletedTask, CancellationToken.None));
        var waiting = link.CallAsync(new ForwardRequest(), CallPatience.For(Within.Patience, StaysLeader, CancellationToken.None));
        await gone.CancelAsync();

        await Assert.ThrowsAsync<TimeoutException>(() => late.WaitAsync(Within.Patience));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Within.Patience));
        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => moved.WaitAsync(Within.Patience))).StatusCode);
        Assert.False(waiting.IsCompleted);
    }

    [Fact]
    public async Task A_link_that_breaks_gives_up_the_calls_that_wait_and_takes_no_more()
    {
        using var over = new CancellationTokenSource();
        using var link = new ForwardLink(_ => Task.FromResult(new OpenLink(new Silence(), over.Token)));
        var waiting = link.CallAsync(new ForwardRequest(), CallPatience.For(Within.Patience, StaysLeader, CancellationToken.None));
        await over.CancelAsync();

        await Assert.ThrowsAsync<RpcException>(() => waiting.WaitAsync(Within.Patience));
        Assert.True(link.IsBroken);
        await Assert.ThrowsAsync<RpcException>(() => link.CallAsync(new ForwardRequest(), CallPatience.For(Within.Patience, StaysLeader, CancellationToken.None)));
    }

    private static Task<ForwardReply> AskAsync(TestNode node, ForwardRequest request) => node.Session.Forwarding.CallAsync(
        new PeerAt(node.Session.NodeId, node.Host.Address), request, CallPatience.For(Within.Patience, StaysLeader, CancellationToken.None));

    private static ForwardRequest SetCall(TestNode node, string key, string json)
    {
        var request = Ask.Set("", key, json);
        RequestIds.Ensure(request, node.Session.Store.Applied);
        return new ForwardRequest { Method = Set, Request = request.ToByteString(), Actor = ActorMessage.Of(new Actor("n1", 0, 1)) };
    }

    /// <summary>A connection that accepts all writes and never responds.</summary>
    private sealed class Silence : MemoryStream
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return 0;
        }
    }
}
