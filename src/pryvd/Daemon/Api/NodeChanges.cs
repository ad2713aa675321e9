using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Leader;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>Commissions, tags and operates nodes on the leader. <see cref="Members"/> removes them.</summary>
internal sealed class NodeChanges(NodeHost host, CurrentLeaderLoop leaderLoop, QuorumGate quorum)
{
    private ClusterState State => host.RequireSession().Store.Read().State;

    public void Register(LeaderCalls leader)
    {
        leader.Register<CommissionNodeRequest, WriteReply>("/pryv.v1.Nodes/CommissionNode", CommissionAsync);
        leader.Register<TagNodeRequest, WriteReply>("/pryv.v1.Nodes/TagNode", TagAsync);
        leader.Register<OperateNodeRequest, WriteReply>("/pryv.v1.Nodes/OperateNode", OperateAsync);
    }

    private Task<WriteReply> CommissionAsync(CommissionNodeRequest request, Actor actor, CancellationToken cancel)
    {
        var node = State.Nodes.FindActive(request.Name);
        NodeService.ThrowIfInvalid(OperatePermission.Validate(request.Tags, node));
        var envelope = Envelope(request.RequestId, actor, "node commission");
        envelope.CommissionNode = NodeService.Command(request);
        SealedWrites.SealIfSecret(host, envelope.CommissionNode.Vars);
        return ChangeTagsAsync(envelope, node, tags => tags.With(TagSet.From(request.Tags)), isForced: false);
    }

    private Task<WriteReply> TagAsync(TagNodeRequest request, Actor actor, CancellationToken cancel)
    {
        var node = State.Nodes.Find(request.Node);
        NodeService.ThrowIfInvalid(OperatePermission.Validate(request.Set, node));
        var envelope = Envelope(request.RequestId, actor, "node tag");
        envelope.ChangeNodeTags = NodeService.Command(request);
        return ChangeTagsAsync(
            envelope,
            node,
            tags => tags.Without(request.Remove).With(TagSet.From(request.Set)),
            request.Force
        );
    }

    private async Task<WriteReply> ChangeTagsAsync(
        CommandEnvelope envelope,
        Node? node,
        Func<TagSet, TagSet> change,
        bool isForced
    )
    {
        if (node is null or { IsRemoved: true } || (node with { Tags = change(node.Tags) }).Has(Duty.Manager))
        {
            return await CommitAsync(envelope);
        }

        // A node that has lost the duty earlier is asked about only while its vote can be passed on, as in a repeated request.
        var session = host.RequireMember();
        var isNew = node.Has(Duty.Manager);
        var reply = await quorum.CommitAsync(session, node, Departure.DutyChange, isForced || !isNew, () =>
            CommitAsync(envelope)
        );
        if (
            await QuorumGate.AwaitHandoverAsync(session, node, Departure.DutyChange) is { Outcome: QuorumOutcome.Needed }
            && isNew
        )
        {
            reply.Notes.Add($"{node.Name} keeps voting until another manager can take its vote.");
        }

        return reply;
    }

    private Task<WriteReply> OperateAsync(OperateNodeRequest request, Actor actor, CancellationToken cancel)
    {
        var envelope = Envelope(request.RequestId, actor, request.Cause.Length > 0 ? request.Cause : $"node {request.Action}");
        var node = State.Nodes.Find(request.Node) is { IsRemoved: false } found ? found : null;
        if (node is not null && request.Action == NodeActions.Drain)
        {
            envelope.PutJob = DrainCommand(node, request);
            return CommitAsync(envelope);
        }

        envelope.OperateNode = NodeService.Command(request);
        return node is not null && request.Action == NodeActions.Maintenance
            ? StartMaintenanceAsync(envelope, node, request.Force)
            : CommitAsync(envelope);
    }

    private PutJob DrainCommand(Node node, OperateNodeRequest request)
    {
        var state = State;
        if (!request.AcceptLoss)
        {
            LastCopyCheck.RequireDrainable(state, request.Node);
        }

        if (request.Force && DrainJob.FindRunning(state, node) is { } running)
        {
            return JobRecords.ToProto(new JobChange(running.With(DrainJob.Force, true), []));
        }

        var job = DrainJob.Create(node, request.AcceptLoss).With(DrainJob.Force, request.Force);
        var command = JobRecords.ToProto(JobRules.Start(job, new StepInput { State = state }));
        command.Repeatable = true;
        return command;
    }

    /// <summary>The reply has no notes only if nothing depends on the machine.</summary>
    private async Task<WriteReply> StartMaintenanceAsync(CommandEnvelope envelope, Node node, bool isForced)
    {
        var session = host.RequireMember();
        var reply = await quorum.CommitAsync(session, node, Departure.SwitchOff, isForced, () => CommitAsync(envelope));
        var verdict = await QuorumGate.AwaitHandoverAsync(session, node, Departure.SwitchOff);
        if (verdict.Outcome == QuorumOutcome.Needed && !isForced)
        {
            throw Errors.Conflict($"{node.Name} is in maintenance, but do not switch it off. {verdict.Message}");
        }

        var state = State;
        if (state.Nodes.Find(node.Id) is { IsRemoved: false } current && !QuorumNode.From(current, isAlive: true).MayGo)
        {
            throw Errors.Conflict($"Another command has ended the maintenance of {node.Name}. Do not switch it off.");
        }

        if (verdict.Message.Length > 0)
        {
            reply.Notes.Add(verdict.Message);
        }

        reply.Notes.AddRange(NodeDependents.Describe(state, node, leaderLoop.Input?.View.LeftoversOn(state, node.Id) ?? []));
        return reply;
    }

    private static CommandEnvelope Envelope(string requestId, Actor actor, string cause)
    {
        var envelope = RequestIds.Envelope(requestId, actor, cause);
        envelope.Cause = RequestIds.PrefixWithRemoteCaller(cause, actor);
        return envelope;
    }

    private async Task<WriteReply> CommitAsync(CommandEnvelope envelope)
    {
        var reply = await LeaderCalls.ProposeAsync(host.RequireSession(), envelope);
        return new WriteReply { Index = reply.Index, Versions = { reply.Versions } };
    }
}
