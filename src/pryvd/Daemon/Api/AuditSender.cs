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

namespace Pryvd.Api;

/// <summary>Sends this node's audit records to the leader, and keeps them on disk until the leader has confirmed them.</summary>
internal sealed class AuditSender(NodeHost host, ClusterSession session, LeaderCalls leader)
{
    internal const string Method = "/pryv.internal.v1.Peer/RecordAudit";

    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(5);

    public static void Register(LeaderCalls calls, NodeHost host) =>
        calls.Register<RecordAudit, WriteReply>(Method, async (command, actor, _) =>
        {
            var session = host.RequireSession();
            var state = session.Store.Read().State;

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

            try
            {
                await CommitAsync(pending);
                await Task.WhenAny(session.Ended, Task.Delay(BatchDelay, host.Clock));
            }
            catch (RpcException failure)
            {
                host.Logger.LogDebug("Audit records stay on this node for now: {Reason}", failure.Status.Detail);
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
}
