using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Replication;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Lets operators inspect and manage the Raft group.</summary>
internal sealed class RaftService(NodeHost host, LeaderCalls leader) : Pryv.V1.Raft.RaftBase
{
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>How long writes continue between two attempts to transfer leadership.</summary>
    private static readonly TimeSpan TransferPause = TimeSpan.FromSeconds(1);

    public void Register(LeaderCalls calls) =>
        calls.Register<TransferRequest, TransferReply>("/pryv.v1.Raft/Transfer", (request, _, cancel) =>
            TransferAsync(request, cancel)
        );

    public override Task<ListPeersReply> ListPeers(ListPeersRequest request, ServerCallContext context)
    {
        var session = host.RequireSession();
        var reply = new ListPeersReply
        {
            ConfigurationIndex = (session as MemberSession)?.Runner.Status.ConfigurationIndex.Value ?? 0,
            Joint = session.Configuration.IsJoint,
        };
        reply.Members.AddRange(NodeStatus.Members(session));
        return Task.FromResult(reply);
    }

    public override Task<TransferReply> Transfer(TransferRequest request, ServerCallContext context) =>
        leader.CallAsync<TransferReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override Task<WriteReply> RemoveMember(RemoveMemberRequest request, ServerCallContext context) =>
        leader.CallAsync<WriteReply>(request, context, Caller.Identify(context, host.RequireSession().NodeName));

    public override async Task<GetDigestReply> GetDigest(GetDigestRequest request, ServerCallContext context)
    {
        var store = host.RequireStore();
        await store.WaitAppliedAsync(new LogIndex(request.AtLeast), context.CancellationToken);
        var digest = store.Digest;
        return new GetDigestReply { Index = digest.Index.Value, Digest = digest.Hex };
    }

    public override Task<RecoverReply> Recover(RecoverRequest request, ServerCallContext context) =>
        host.ChangeAsync(async () =>
        {
            var session =
                (host.Session ?? throw Errors.NotInCluster()) as MemberSession
                ?? throw Errors.Conflict(
                    "This node is an observer and has no log to recover from. Run the recovery on a voter; see 'pryvd "
                        + "raft peers'."
                );
            if (host.Phase != NodePhase.Running)
            {
                throw Errors.Conflict($"This node's state cannot be used for recovery: {host.Error}");
            }

            if (!await RecoverFlow.IsLeaderlessAsync(session, context.CancellationToken))
            {
                throw Errors.Conflict("The cluster has a leader that this node can reach; there is nothing to recover.");
            }

            await RecoverFlow.RequireAloneAsync(session, context.CancellationToken);
            RecoverFlow.RequireKeys(host, session, request.RecoveryKey, keep: request.Confirm);
            var plan = RecoverFlow.Plan(session);
            if (request.Confirm)
            {
                var warning = RecoverFlow.CredentialWarning(session.Store.Read().State);
                await RecoverFlow.RunAsync(host, session);
                plan.Message =
                    $"Epoch {plan.Epoch} has started with only this node. To rejoin each other node, run 'pryvd node add' for "
                    + "its machine. Or stop pryvd there, move its log and state to another folder, and start pryvd."
                    + $" {warning}".TrimEnd();
            }

            return plan;
        });

    /// <summary>
    /// Transfers leadership, and retries unless the target node is known to be unresponsive. Raft abandons each attempt after one
    /// election timeout, because writes are blocked during the attempt. One attempt is too short if the target's disk stalls
    /// briefly.
    /// </summary>
    private async Task<TransferReply> TransferAsync(TransferRequest request, CancellationToken cancel)
    {
        var session = host.RequireMember();
        var (self, target) = (session.LogIdentity.Member, Target(session, request.Node));
        var isUnresponsive = session.Store.Read().State.Nodes.Find(request.Node) is { IsUnresponsive: true };
        var deadline = Deadline.In(TransferTimeout);
        do
        {
            await OfferLeadershipAsync(session, target);
            await WaitWhileAsync(() => session.Runner.Status.IsTransferring);

            // The abandoned attempt may still make the target node the leader.
            var pause = Deadline.In(TransferPause);
            await WaitWhileAsync(() => session.Runner.Status.Leader == self && !pause.IsExpired);
            await WaitWhileAsync(() => session.Runner.Status.Leader.IsNone);
        } while (session.Runner.Status.Leader == self && !isUnresponsive && !deadline.IsExpired);

        var now = session.Runner.Status.Leader;
        return now == self
            ? throw Errors.Conflict("The other voter did not take over leadership in time; this node remains the leader.")
            : new TransferReply { Leader = session.NameOf(now) };

        async Task WaitWhileAsync(Func<bool> condition)
        {
            while (condition() && !deadline.IsExpired)
            {
                await Task.Delay(PollInterval, host.Clock, cancel);
            }
        }
    }

    private static async Task OfferLeadershipAsync(MemberSession session, MemberId target)
    {
        var result = await session.Runner.TransferAsync(target);
        switch (result.Status)
        {
            case ProposalStatus.NotLeader:
                throw new NotLeaderException();
            case ProposalStatus.Invalid:
                throw Errors.Conflict($"Leadership cannot be handed over: {result.Reason}.");
            default:
                break;
        }
    }

    private static MemberId Target(MemberSession session, string name)
    {
        if (name.Length == 0)
        {
            return MemberId.None;
        }

        var node = session.Store.Read().State.Nodes.Find(name)
            ?? throw Errors.NotFound($"The cluster has no node {name}; see 'pryvd node list'.");
        return session.Runner.Status.Configuration.IsVoter(node.Member) && node.Member != session.LogIdentity.Member
            ? node.Member
            : throw Errors.Conflict($"Node {name} is already the leader or is not a voter; see 'pryvd raft peers'.");
    }
}
