using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Membership;

/// <summary>
/// Reports to the leader that this node's disk was restored from an older image, or that an instance's data is being replaced.
/// </summary>
internal static class DataReports
{
    private const string OldDiskMethod = "/pryv.internal.v1.Peer/RecordOldDisk";
    private const string ReplacementMethod = "/pryv.internal.v1.Peer/RecordReplacement";
    private const string StandbySyncMethod = "/pryv.internal.v1.Peer/RecordStandbySync";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Registers the leader's handlers for these reports.</summary>
    public static void Register(LeaderCalls calls, NodeHost host)
    {
        calls.Register<RecordOldDisk, WriteReply>(OldDiskMethod, (command, actor, _) =>
        {
            var envelope = RequestIds.Envelope("", actor, "a standby on another node has newer data than this node's disk");
            envelope.RecordOldDisk = command;
            return ProposeAsync(host.RequireSession(), envelope, new NodeId(command.NodeId), actor);
        });
        calls.Register<SetStandbySync, WriteReply>(StandbySyncMethod, (command, actor, _) =>
        {
            var envelope = RequestIds.Envelope("", actor, Describe(command));
            envelope.SetStandbySync = command;

            // The standby's own node may say that it lacks writes.
            var state = host.RequireSession().Store.Read().State;
            var standby = InstanceId.TryParse(command.Instance, out var instance)
                ? state.Running.Assignments.Find(instance)?.Standby
                : null;
            var isFromStandby = command is { InSync: false, Stream: not 0 } && state.Nodes.FindActive(actor.Node)?.Id == standby;
            var owner = (isFromStandby ? standby : null) ?? new NodeId(command.NodeId);
            return ProposeAsync(host.RequireSession(), envelope, owner, actor);
        });
        calls.Register<Decision, WriteReply>(ReplacementMethod, (decision, actor, _) =>
        {
            var session = host.RequireSession();
            var state = session.Store.Read().State;
            var instance = InstanceId.FromNumber(decision.Component, decision.Ordinal);
            var assignment = state.Running.Assignments.Find(instance)
                ?? throw Errors.NotFound($"There is no instance {instance}.");
            var envelope = RequestIds.Envelope("", actor, decision.Reason);
            envelope.Decide = new Decide { Decisions = { DataHistories.Replacement(state, assignment, decision.Reason) } };
            return ProposeAsync(session, envelope, assignment.Node, actor);
        });
    }

    /// <summary>Reports to the leader that this node's disk was restored from an older image.</summary>
    /// <exception cref="RpcException">No leader recorded the report.</exception>
    public static Task RecordOldDiskAsync(
        LeaderCalls leader,
        ClusterSession session,
        RecordOldDisk command,
        CancellationToken cancel
    ) => CallAsync(leader, session, OldDiskMethod, command, cancel);

    /// <summary>
    /// Records in the cluster that an instance's data is about to be replaced. Call this first, so that a failover cannot bring
    /// the old data back from a standby copy.
    /// </summary>
    /// <exception cref="RpcException">No leader recorded the replacement.</exception>
    public static async Task RecordReplacementAsync(
        LeaderCalls leader,
        ClusterSession session,
        Assignment assignment,
        string reason,
        CancellationToken cancel
    )
    {
        var state = session.Store.Read().State;
        var hasLeader = session.Leads || (session.Leader is not null && session.LeaderSilence < StartCheck.ReminderInterval);
        if (hasLeader || assignment.Standby is not null)
        {
            await CallAsync(leader, session, ReplacementMethod, DataHistories.Replacement(state, assignment, reason), cancel);
        }
    }

    /// <exception cref="RpcException">No leader accepted the record.</exception>
    public static Task RecordStandbySyncAsync(
        LeaderCalls leader,
        ClusterSession session,
        SetStandbySync command,
        CancellationToken cancel
    ) => CallAsync(leader, session, StandbySyncMethod, command, cancel);

    private static string Describe(SetStandbySync command) =>
        command switch
        {
            { NextIsComplete: true } => "the next standby has every confirmed write, and takes over",
            { EndsHandover: true } => "the standby stays, because the next one was not complete in time",
            { InSync: true } => "the standby is in sync",
            { Intact: true } => "the standby is behind, but has every confirmed write",
            _ => "the standby is behind",
        };

    /// <summary>Sends the request and returns once its command has been applied on this node.</summary>
    private static async Task CallAsync(
        LeaderCalls leader,
        ClusterSession session,
        string method,
        IMessage request,
        CancellationToken cancel
    )
    {
        var actor = new Actor(session.NodeName, -1, 0);
        var reply = await leader.CallAsync<WriteReply>(method, request, actor, DateTime.UtcNow + Timeout, cancel);
        await session.Store.WaitAppliedAsync(new Pryv.Consensus.LogIndex(reply.Index), cancel);
    }

    private static async Task<WriteReply> ProposeAsync(
        ClusterSession session,
        CommandEnvelope envelope,
        NodeId owner,
        Actor actor
    )
    {
        if (session.Store.Read().State.Nodes.Find(owner)?.Name != actor.Node)
        {
            throw new RpcException(
                new Status(StatusCode.PermissionDenied, $"Node {actor.Node} may report only on data that it stores itself.")
            );
        }

        var reply = await LeaderCalls.ProposeAsync(session, envelope);
        return reply.Refused is [var rejection, ..]
            ? throw Errors.Conflict($"The instance changed in the meantime ({rejection.Reason}). Run the command again.")
            : new WriteReply { Index = reply.Index };
    }
}
