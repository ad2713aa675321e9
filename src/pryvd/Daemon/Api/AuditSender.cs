using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>Sends this node's audit records to the leader, and keeps them on disk until the leader has confirmed them.</summary>
internal sealed class AuditSender(NodeHost host, ClusterSession session, LeaderCalls leader)
{
    internal const string Method = "/pryv.internal.v1.Peer/RecordAudit";

    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The ids of the queued records that each voter has received.</summary>
    private readonly Dictionary<NodeId, HashSet<long>> _copied = [];

    /// <summary>Whether records can enter the state without raising the cluster version.</summary>
    public static bool IsReplicated(ClusterState state) => state.Cluster?.ClusterVersion >= FeatureVersions.AuditRecords;

    public static void Register(LeaderCalls calls, NodeHost host) =>
        calls.Register<RecordAudit, WriteReply>(Method, async (command, actor, _) =>
        {
            var session = host.RequireSession();
            var state = session.Store.Read().State;
            if (!IsReplicated(state))
            {
                throw Errors.Conflict("Audit records are stored from cluster version 6 on.");
            }

            command.Untrusted = state.Nodes.FindActive(actor.Node)?.MayOperate() != true;
            foreach (var entry in command.Entries)
            {
                entry.Node = command.Untrusted ? actor.Node : entry.Node;
                entry.TimeMs = Math.Clamp(entry.TimeMs, 0, session.Time.NowMs);
            }

            var envelope = RequestIds.Envelope("", actor, "audit");
            envelope.RecordAudit = command;
            return new WriteReply { Index = (await LeaderCalls.ProposeAsync(session, envelope)).Index };
        });

    public async Task SaveAsync()
    {
        while (!session.Ended.IsCompleted)
        {
            // The leader normally confirms a record within this delay, so that nothing is written.
            await Task.WhenAny(session.Ended, Task.Delay(BatchDelay, host.Clock));
            var changed = host.Audit.Changed;
            await Task.WhenAny(session.Ended, host.Audit.TrySave() ? changed : Task.Delay(RetryInterval, host.Clock));
        }
    }

    public async Task SendAsync()
    {
        while (!session.Ended.IsCompleted)
        {
            var changed = host.Audit.Changed;
            var pending = host.Audit.Pending();
            if (pending.Count == 0)
            {
                await Task.WhenAny(session.Ended, changed);
                continue;
            }

            var state = session.Store.Read().State;
            var wasSent = await (IsReplicated(state) ? TryAsync(() => CommitAsync(pending)) : CopyToVotersAsync(state, pending));
            if (wasSent)
            {
                await Task.WhenAny(session.Ended, Task.Delay(BatchDelay, host.Clock));
            }

            await Task.WhenAny(session.Ended, changed, Task.Delay(RetryInterval, host.Clock));
        }
    }

    private async Task CommitAsync(List<AuditEntry> pending)
    {
        foreach (var batch in pending.Chunk(AuditCommands.MaxEntries))
        {
            await leader.CallAsync<WriteReply>(
                Method,
                new RecordAudit { Entries = { batch.Select(entry => entry.Clone()) } },
                new Actor(session.NodeName, -1, 0),
                DateTime.UtcNow + CallTimeout,
                CancellationToken.None
            );
            host.Audit.Remove(batch);
        }
    }

    /// <summary>Returns whether any voter received a record.</summary>
    private async Task<bool> CopyToVotersAsync(ClusterState state, List<AuditEntry> pending)
    {
        if (state.Nodes.Find(new NodeId(session.NodeId))?.MayOperate() != true)
        {
            return false;
        }

        var own = pending.FindAll(entry => entry.Node == session.NodeName);
        var copies =
            from node in state.Nodes.Active
            where !node.IsUnresponsive
            where node.Id.Value != session.NodeId && session.IsVoter(node.Id.Value)
            select CopyAsync(node, own);
        return (await Task.WhenAll(copies)).Contains(true);
    }

    private async Task<bool> CopyAsync(Node voter, List<AuditEntry> own)
    {
        _copied.TryAdd(voter.Id, []);
        var copied = _copied[voter.Id];
        var missing = own.FindAll(entry => !copied.Contains(entry.Id));
        if (missing.Count == 0)
        {
            return false;
        }

        copied.IntersectWith(own.Select(entry => entry.Id));
        return await TryAsync(async () =>
        {
            foreach (var batch in missing.Chunk(AuditCommands.MaxEntries))
            {
                await session
                    .Channels.Client(voter.Id.Value, voter.Address)
                    .PutAuditAsync(new RecordAudit { Entries = { batch } }, deadline: DateTime.UtcNow + CallTimeout);
                copied.UnionWith(batch.Select(entry => entry.Id));
            }
        });
    }

    private async Task<bool> TryAsync(Func<Task> send)
    {
        try
        {
            await send();
            return true;
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("Audit records stay on this node for now: {Reason}", failure.Status.Detail);
            return false;
        }
    }
}
