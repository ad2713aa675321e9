using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Replication;
using Pryv.Consensus.Runner;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;
using Member = Pryv.Consensus.Membership.Member;
using Node = Pryvd.Model.Node;

namespace Pryvd.Leader;

/// <summary>Changes the Raft membership on the leader, one change at a time, and removes nodes.</summary>
internal sealed class Members(NodeHost host, QuorumGate quorum)
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long the leader waits for a leaving node's instances to stop. The node stops any remaining instances once it learns
    /// that it was removed.
    /// </summary>
    private static readonly TimeSpan InstanceStopTimeout = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<NodeId, bool> _leaving = new();

    public void Register(LeaderCalls leader)
    {
        leader.Register<LeaveRequest, WriteReply>("/pryv.v1.Cluster/Leave", (_, actor, _) =>
            DismissAsync(actor.Node, "left", "", actor)
        );
        leader.Register<DecommissionNodeRequest, WriteReply>("/pryv.v1.Nodes/DecommissionNode", (request, actor, _) =>
            IsOnlyMachine(host.RequireMember().Store.Read().State, request.Node)
                ? ForgetAsync(request, actor)
                : DismissAsync(request.Node, "decommissioned", request.Cause, actor, request.RequestId, request.Force)
        );
        leader.Register<RemoveMemberRequest, WriteReply>("/pryv.v1.Raft/RemoveMember", RemoveAsync);
    }

    /// <summary>Whether the name is known from a discovery source or a commission, but has never been that of a node.</summary>
    private static bool IsOnlyMachine(ClusterState state, string name) =>
        state.Nodes.Find(name) is null && (state.FindMachine(name) is not null || state.Commissioned.ContainsKey(name));

    private async Task<WriteReply> ForgetAsync(DecommissionNodeRequest request, Actor actor)
    {
        var envelope = RequestIds.Envelope(
            request.RequestId,
            actor,
            request.Cause.Length > 0 ? request.Cause : "node decommission"
        );
        envelope.ForgetMachine = new ForgetMachine { Name = request.Node };
        return new WriteReply { Index = (await LeaderCalls.ProposeAsync(host.RequireMember(), envelope)).Index };
    }

    /// <summary>
    /// Makes a Raft membership change, retrying while another membership change is in progress. Each attempt rebuilds the change
    /// from the current Raft configuration.
    /// </summary>
    public Task ChangeAsync(MemberSession session, Func<IReadOnlyCollection<MemberChange>> changes) =>
        RetryUntilAppliedAsync(() => session.Runner.ChangeAsync(changes()));

    public Task RemoveAsync(MemberSession session, MemberId member) =>
        session.Runner.Status.Configuration.Find(member) is null
            ? Task.CompletedTask
            : RetryUntilAppliedAsync(() => session.Runner.RemoveAsync(member));

    public async Task<WriteReply> DismissAsync(
        string name,
        string why,
        string cause,
        Actor actor,
        string requestId = "",
        bool isForced = false
    )
    {
        var session = host.RequireMember();
        var node = session.Store.Read().State.Nodes.Find(name)
            ?? throw Errors.NotFound($"The cluster has no node {name}; see 'pryvd node list'.");
        var reply = new WriteReply { Index = node.Changed.Value };
        var standbys = session
            .Store.Read()
            .State.Running.Assignments.StandbysOn(node.Id)
            .Select(item => $"{item.Instance}")
            .ToList();
        if (!node.IsRemoved)
        {
            _leaving[node.Id] = true;
            try
            {
                await PrepareRemovalAsync(session, node, cause.Length > 0 ? cause : why, actor, isForced);
                reply = await FinishLeavingAsync(session, node, why, cause, actor, requestId);
            }
            finally
            {
                _leaving.TryRemove(node.Id, out _);
            }
        }

        if (standbys.Count > 0)
        {
            reply.Notes.Add(
                $"{node.Name} had the standby of {Operations.JobMessages.Names(standbys)}. There is no failover until another node has a complete copy."
            );
        }

        // Any member may have been a voter. One that is down is demoted, but cannot delete its keys.
        if (!node.Member.IsNone && why == "decommissioned")
        {
            reply.Notes.Add(
                $"the disk of {node.Name} may hold the cluster's keys. Unless you destroy it, run "
                    + "'pryvd cluster rotate-keys --new-recovery-key'."
            );
        }

        return reply;
    }

    /// <summary>
    /// Whether to finish a removal whose request has ended. A new leader first gives the caller time to repeat the request.
    /// </summary>
    public bool IsRemovalDue(MemberSession session, Node node) =>
        node.State == NodeState.Decommissioning
        && !_leaving.ContainsKey(node.Id)
        && session.LedFor > InstanceStopTimeout
        && QuorumGate.Evaluate(session, node, Departure.Removal, mayHandOver: false) is { Outcome: QuorumOutcome.Spared };

    /// <summary>Marks the node as leaving, and waits until its instances have stopped and its vote is passed on.</summary>
    private async Task PrepareRemovalAsync(MemberSession session, Node node, string cause, Actor actor, bool isForced)
    {
        if (QuorumGate.Evaluate(session, node, Departure.Removal, mayHandOver: true) is { Outcome: QuorumOutcome.Needed })
        {
            RequireOtherVoter(session, node.Member);
        }

        await quorum.CommitAsync(session, node, Departure.Removal, isForced, async () =>
        {
            // A leader that removes itself could not finish the request, so the caller repeats it at the next leader.
            if (node.Member == session.LogIdentity.Member && await LeaveFlow.HandOverAsync(session, CancellationToken.None))
            {
                throw new NotLeaderException();
            }

            await MarkLeavingAsync(session, node, cause, actor);
            return node;
        });
        if (!node.IsUnresponsive)
        {
            await WaitForInstancesToStopAsync(session, node.Id);
        }

        var verdict = await QuorumGate.AwaitHandoverAsync(session, node, Departure.Removal);
        if (verdict.Outcome == QuorumOutcome.Needed && !isForced)
        {
            throw Errors.Conflict(
                $"{verdict.Message} {node.Name} is removed as soon as the cluster can spare it; keep it running."
            );
        }
    }

    /// <summary>
    /// Waits until the instances whose data is on the leaving node have stopped. Once the node is removed, they may be restored
    /// on other nodes, and must not run twice (promise S7 in docs/contributing/promises.md).
    /// </summary>
    private static async Task WaitForInstancesToStopAsync(MemberSession session, NodeId node)
    {
        var deadline = Deadline.In(InstanceStopTimeout);
        while (
            !deadline.IsExpired
            && session.Store.Read().State.Running is var running
            && running.Assignments.On(node).Any(assignment => MayRun(assignment, running.StatusOf(assignment)))
        )
        {
            await Task.Delay(RetryDelay, session.Clock);
        }
    }

    private static bool MayRun(Assignment assignment, InstanceStatus? status) =>
        assignment.Spec.KeepsData
        && !RunOnce.IsDone(assignment, status)
        && (assignment.Wanted || status is { State: not InstanceState.Stopped });

    /// <summary>
    /// Marks the node as being removed (decommissioning), so that the next leader can finish the removal if it is interrupted.
    /// The node's certificate stays valid until the last step, because a voter must take part in the Raft change that removes it.
    /// </summary>
    private static async Task MarkLeavingAsync(MemberSession session, Node node, string cause, Actor actor)
    {
        if (node.State != NodeState.Decommissioning && NodeLifecycle.Allows(node.State, NodeState.Decommissioning))
        {
            var envelope = RequestIds.Envelope("", actor, cause);
            envelope.ChangeNodeState = new ChangeNodeState
            {
                Node = node.Id.Value,
                From = node.State.Word(),
                To = NodeState.Decommissioning.Word(),
            };
            await LeaderCalls.ProposeAsync(session, envelope);
        }
    }

    /// <summary>Removes the node from the Raft configuration, then revokes its certificate. Idempotent.</summary>
    public async Task<WriteReply> FinishLeavingAsync(
        MemberSession session,
        Node node,
        string why,
        string cause,
        Actor actor,
        string requestId = ""
    )
    {
        foreach (var member in session.Configuration.All.Where(m => m.Node == node.Id.Value).ToList())
        {
            await RemoveAsync(session, member.Id);
        }

        var envelope = RequestIds.Envelope(requestId, actor, cause.Length > 0 ? cause : why);
        envelope.DismissNode = new DismissNode { Node = node.Id.Value, Why = why };
        try
        {
            return new WriteReply { Index = (await LeaderCalls.ProposeAsync(session, envelope)).Index };
        }
        catch (RpcException rejection)
            when (rejection.StatusCode == StatusCode.FailedPrecondition
                && session.Store.Read().State.Nodes.Find(node.Id) is { IsRemoved: true } removed
            )
        {
            // The leader's periodic cleanup has already finished removing this node.
            return new WriteReply { Index = removed.Changed.Value };
        }
    }

    private async Task<WriteReply> RemoveAsync(RemoveMemberRequest request, Actor actor, CancellationToken cancel)
    {
        var session = host.RequireMember();
        var member = Find(session, request.Member);
        if (
            session.Store.Read().State.Nodes.Find(new NodeId(member.Node)) is { IsRemoved: false } node
            && node.Member == member.Id
        )
        {
            // Remove the node from the cluster too, and not only from the Raft configuration. Otherwise the node would still be
            // shown as ready although it is no longer a Raft member.
            return await DismissAsync(
                node.Name,
                "decommissioned",
                "the node was removed from the Raft group",
                actor,
                isForced: request.Force
            );
        }

        RequireOtherVoter(session, member.Id);
        await RemoveAsync(session, member.Id);
        return new WriteReply { Index = session.Runner.Status.ConfigurationIndex.Value };
    }

    private static Member Find(MemberSession session, string text)
    {
        var node = session.Store.Read().State.Nodes.Find(text);
        var configuration = session.Runner.Status.Configuration;
        var found = MemberId.TryParse(text, out var id) ? configuration.Find(id) : null;
        return found
            ?? (
                node is null
                    ? null
                    : configuration.Find(node.Member) ?? configuration.All.FirstOrDefault(m => m.Node == node.Id.Value)
            )
            ?? throw Errors.NotFound($"No member {text} in the configuration; see 'pryvd raft peers'.");
    }

    private static void RequireOtherVoter(MemberSession session, MemberId leaving)
    {
        if (
            !session.Runner.Status.Configuration.Voters.Any(m => m.Role == MemberRole.Voter && m.Id != leaving)
            && session.Runner.Status.Configuration.IsVoter(leaving)
        )
        {
            throw Errors.Conflict(
                "This node is the only voter that can become leader, so the cluster cannot run without it. Add nodes "
                    + "and wait until one becomes a voter, or dissolve the cluster with 'pryvd leave --force' on the voter."
            );
        }
    }

    private async Task RetryUntilAppliedAsync(Func<Task<ProposalResult>> propose)
    {
        var deadline = Deadline.In(ChangeTimeout);
        while (true)
        {
            var result = await propose();
            switch (result.Status)
            {
                case ProposalStatus.Applied:
                    return;
                case ProposalStatus.Invalid or ProposalStatus.Busy when !deadline.IsExpired:
                    await Task.Delay(RetryDelay, host.Clock);
                    break;
                case ProposalStatus.Invalid:
                    throw new RpcException(
                        new Status(StatusCode.FailedPrecondition, $"The members cannot be changed: {result.Reason}")
                    );
                default:
                    throw new NotLeaderException();
            }
        }
    }
}
