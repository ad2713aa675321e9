using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Api;

/// <summary>Stops, starts, pauses and restarts components on the leader.</summary>
internal sealed class ComponentChanges(NodeHost host, CurrentLeaderLoop leaderLoop)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public void Register(LeaderCalls leader) =>
        leader.Register<ChangeComponentRequest>(
            "/pryv.v1.Components/ChangeComponent",
            async (request, actor, cancel) => await ChangeAsync(request, actor, cancel),
            runsInline: false
        );

    private async Task<WriteReply> ChangeAsync(ChangeComponentRequest request, Actor actor, CancellationToken cancel)
    {
        var envelope = RequestIds.Envelope(request.RequestId, actor, "component change");
        envelope.ChangeComponent = PartStops.IncludeInStart(host.RequireStore().Read().State, ComponentRequests.Change(request));
        envelope.Cause = RequestIds.PrefixWithRemoteCaller(envelope.Cause, actor);
        var proposal =
            request.WithinBudget && envelope.ChangeComponent.Restart is [var number]
                ? RestartAsync(InstanceId.FromNumber(envelope.ChangeComponent.Name, number), envelope, cancel)
                : host.RequireSession().ProposeAsync(envelope);
        var reply = LeaderCalls.ReplyOf(await proposal.WaitAsync(cancel).ConfigureAwait(ConfigureAwaitOptions.ForceYielding));
        return new WriteReply { Index = reply.Index, Versions = { reply.Versions } };
    }

    /// <summary>
    /// The node that got the request has already waited for the budget, but it knows nothing of the leader's pending stops.
    /// </summary>
    private async Task<ProposalResult> RestartAsync(InstanceId instance, CommandEnvelope envelope, CancellationToken cancel)
    {
        var deadline = Hosting.Deadline.In(RestartCheck.MaxWait);
        while (true)
        {
            var (hold, result) = await leaderLoop.Runner.ProposeStopAsync(instance, envelope);
            if (hold is null)
            {
                return result!;
            }

            if (hold.NeedsOperator || deadline.IsExpired)
            {
                throw Errors.Conflict(RestartCheck.Refusal(hold));
            }

            await Task.Delay(PollInterval, host.Clock, cancel);
        }
    }
}
