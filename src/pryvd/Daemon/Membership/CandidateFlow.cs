using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;
using Pryvd.Store;

namespace Pryvd.Membership;

/// <summary>
/// Turns an observer (a node outside the Raft group) into a Raft member. First the leader adds the node as a learner with a new
/// member id. Then the node creates a Raft log from its current state. After a crash between the two steps, the node stays an
/// observer and the leader asks again.
/// </summary>
internal static class CandidateFlow
{
    private const string CheckpointBlockedMessage =
        "This observer cannot become a Raft member now: a read in progress is blocking a checkpoint of its state database";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public static async Task RunAsync(NodeHost host, ObserverSession session)
    {
        try
        {
            await host.ChangeAsync(async () =>
            {
                if (
                    host.Session == session
                    && CanCheckpoint(host, session.Store)
                    && await RequestAdmissionAsync(host, session) is { } admitted
                )
                {
                    await RestartAsCandidateAsync(host, admitted);
                }

                return true;
            });
        }
        catch (Exception failure) when (failure is StoreException or DiskException or IOException)
        {
            host.Fail(failure);
        }
    }

    /// <summary>
    /// Whether the node is healthy and can checkpoint its state database. Check this before asking to become a Raft member,
    /// because the leader changes the membership on every such request.
    /// </summary>
    private static bool CanCheckpoint(NodeHost host, StateStore store)
    {
        if (host.Condition is { PreventsLeading: true } condition)
        {
            host.Logger.LogInformation("This observer cannot become a Raft member: {Reason}", condition.Text);
            return false;
        }

        var applied = store.Applied;
        if (store.Checkpoint() >= applied)
        {
            return true;
        }

        host.Logger.LogInformation(CheckpointBlockedMessage);
        return false;
    }

    private static async Task<RejoinReply?> RequestAdmissionAsync(NodeHost host, ObserverSession session)
    {
        try
        {
            var leader = session.Leader ?? throw new RpcException(new Status(StatusCode.Unavailable, "no leader is known"));
            var request = new RejoinRequest
            {
                NodeId = session.NodeId,
                NewMember = MemberIds.New().ToString(),
                Address = host.Address,
                Candidate = true,
            };
            var reply = await session
                .Channels.Client(leader.Node, leader.Address)
                .RejoinAsync(request, deadline: DateTime.UtcNow + RequestTimeout)
                .ResponseAsync;
            return reply.Member.Length > 0 && reply.Epoch == session.Epoch.Value ? reply : null;
        }
        catch (RpcException failure)
        {
            host.Logger.LogInformation("This observer cannot become a Raft member: {Reason}", failure.Status.Detail);
            return null;
        }
    }

    private static async Task RestartAsCandidateAsync(NodeHost host, RejoinReply admitted)
    {
        await host.StopSessionAsync();
        if (TryCreateLog(host.Folder, admitted))
        {
            DurableFile.Delete(host.Folder.ObserverPath);
            host.Logger.LogInformation("This node joins the Raft group as member {Member}", admitted.Member);
        }
        else
        {
            host.Logger.LogInformation(CheckpointBlockedMessage);
        }

        await host.StartSessionAsync();
    }

    /// <summary>
    /// Creates a Raft log that starts at the last applied entry. The state database is checkpointed first. The new log does not
    /// contain the earlier entries, so it could not replay them after a power failure.
    /// </summary>
    /// <returns>False if a database reader blocks the checkpoint. No log is created in that case.</returns>
    internal static bool TryCreateLog(DataFolder folder, RejoinReply admitted)
    {
        using var store = StateStore.Open(folder.Path);
        if (store.Checkpoint() < store.Applied)
        {
            return false;
        }

        _ = MemberId.TryParse(admitted.Member, out var member);
        var identity = InitialNodeData.IdentityOf(admitted.ClusterId, member, new Epoch(admitted.Epoch));
        var hardState = new HardState(store.Position.Term, MemberId.None, store.Applied);
        DurableLog
            .Create(
                new LibcDisk(folder.LogPath),
                identity,
                new LogBase(store.Position, store.Configuration),
                hardState,
                LogOptions.Default
            )
            .Dispose();
        return true;
    }
}
