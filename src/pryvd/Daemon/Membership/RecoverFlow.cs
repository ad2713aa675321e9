using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Consensus.Wire;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Member = Pryv.Consensus.Membership.Member;

namespace Pryvd.Membership;

/// <summary>
/// Recovers the cluster by force after the quorum is lost for good. This node continues alone with its own Raft log, in a new
/// epoch that locks out the old members. Entries that only they stored are lost, and this node's uncommitted entries become
/// committed.
/// </summary>
internal static class RecoverFlow
{
    /// <summary>
    /// How long the leader must have been silent before a forced recovery is allowed. A leader that was in contact more recently
    /// may still be alive.
    /// </summary>
    private static readonly TimeSpan MinLeaderSilence = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LeaderlessTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Returns true if no leader has been in contact for a while. Waits briefly, in case the leader was lost only just now.
    /// </summary>
    public static async Task<bool> IsLeaderlessAsync(MemberSession session, CancellationToken cancel)
    {
        var deadline = Deadline.In(LeaderlessTimeout);
        while (session.Leads || session.LeaderSilence < MinLeaderSilence)
        {
            if (deadline.IsExpired)
            {
                return false;
            }

            await Task.Delay(PollInterval, session.Clock, cancel);
        }

        return true;
    }

    /// <summary>Checks with the other members that a recovery would not create a second cluster.</summary>
    /// <exception cref="RpcException">
    /// A peer knows a current leader, has seen a later cluster recovery, or says that this node was removed.
    /// </exception>
    public static async Task RequireAloneAsync(MemberSession session, CancellationToken cancel)
    {
        var others = session.Configuration.All.Where(m => m.Node != session.NodeId);
        var answers = await Task.WhenAll(others.Select(m => ProbeAsync(session, m, cancel)));
        foreach (var answer in answers.OfType<HelloReply>())
        {
            if (answer.Epoch > session.LogIdentity.Epoch.Value)
            {
                throw Errors.Conflict(
                    $"Node {answer.Node} is already in epoch {answer.Epoch}, so the cluster has already been recovered. "
                        + $"Let this node rejoin: {session.Context.HowToRejoin}"
                );
            }

            if (answer.LeaderAddress.Length > 0)
            {
                throw Errors.Conflict(
                    $"Node {answer.Node} reports a leader at {answer.LeaderAddress}, so the cluster has a quorum. Fix "
                        + "the network between the leader and this node instead."
                );
            }
        }
    }

    /// <summary>Returns the member's reply, or null if it is unreachable.</summary>
    /// <exception cref="RpcException">The peer says that this node is no longer in the cluster.</exception>
    private static async Task<HelloReply?> ProbeAsync(MemberSession session, Member member, CancellationToken cancel)
    {
        try
        {
            return await session
                .Channels.Client(member.Node, member.Address)
                .HelloAsync(
                    new HelloRequest { ProtocolVersion = PeerProtocol.Version },
                    deadline: DateTime.UtcNow + HelloTimeout,
                    cancellationToken: cancel
                )
                .ResponseAsync;
        }
        catch (RpcException rejection) when (rejection.StatusCode == StatusCode.PermissionDenied)
        {
            throw Errors.Conflict(
                "The cluster is running without this node, and a recovery here would create a second cluster. The node "
                    + $"at {member.Address} says: {rejection.Status.Detail}"
            );
        }
        catch (RpcException)
        {
            return null;
        }
    }

    /// <summary>
    /// Ensures that this node has the cluster's keys, without which it could never admit other nodes. A non-voter does not store
    /// the keys, so they are decrypted with the recovery key. The decrypted keys are saved only if <paramref name="keep"/> is
    /// true.
    /// </summary>
    /// <exception cref="RpcException">The node has no keys, and the recovery key is missing or wrong.</exception>
    public static void RequireKeys(NodeHost host, MemberSession session, string recoveryText, bool keep)
    {
        using var stored = host.IdentityFolder.KeyStore.LoadAll();
        if (stored.FindCurrent(session.Store.Read().State.Cluster) is not null)
        {
            return;
        }

        var cluster = session.Store.Read().State.Cluster
            ?? throw Errors.Conflict(
                $"This node has no state to recover from. Recover on another surviving node, or use 'pryvd snapshot restore'."
            );
        if (recoveryText.Length == 0)
        {
            throw Errors.Conflict(
                "This node is not a voter and does not have the cluster's keys, which it would need to admit other "
                    + "nodes. Recover on a surviving voter, or pass the recovery key that init wrote with --recovery-key "
                    + "FILE."
            );
        }

        try
        {
            using var recovery = RecoveryKey.Read(recoveryText);
            using var ring = KeyRing.Unwrap(recovery, cluster.WrappedKeys.Span, cluster.Id);
            if (keep)
            {
                host.IdentityFolder.KeyStore.Add(ring.All);
            }
        }
        catch (Exception failure) when (failure is IdentityException or SealException)
        {
            throw Errors.Invalid($"The recovery key cannot decrypt this cluster's keys: {failure.Message}");
        }
    }

    /// <summary>Describes what a recovery would do, without changing anything.</summary>
    public static RecoverReply Plan(MemberSession session)
    {
        var status = session.Runner.Status;
        var lost = status.Configuration.All.Where(m => m.Id != status.Self).ToList();
        var reply = new RecoverReply
        {
            Epoch = session.LogIdentity.Epoch.Next().Value,
            LastIndex = status.Last.Index.Value,
            LastTerm = status.Last.Term.Value,
            CommitIndex = status.Commit.Value,
            Message =
                $"This node would continue alone with its log, whose last entry has term {status.Last.Term} and index "
                + $"{status.Last.Index}. The last known commit index is {status.Commit}, so "
                + $"{status.Last.Index - status.Commit} later entries would become committed. Entries stored only on "
                + "other members would be lost. Recover only if a majority of the voters is permanently lost. Use the "
                + "surviving node whose last entry has the highest term, and among those the highest index.",
        };
        reply.Message = $"{reply.Message} {CredentialWarning(session.Store.Read().State)}".TrimEnd();
        reply.LostMembers.AddRange(lost.Select(m => session.NameOf(m.Id)));
        return reply;
    }

    /// <summary>
    /// An older state may lack a revocation. Revoking all credentials would lock people out during an outage, so the operator
    /// decides. Returns an empty string if there are no credentials.
    /// </summary>
    public static string CredentialWarning(Model.ClusterState state)
    {
        var names = state.Grants.Values.Where(grant => grant.IsActive(state.TimeMs)).Select(grant => grant.Name).ToList();
        return names.Count == 0
            ? ""
            : $"These credentials work in the recovered state: {string.Join(", ", names)}. If one was revoked or replaced "
                + "later, revoke it again with 'pryvd access revoke'.";
    }

    public static async Task RunAsync(NodeHost host, MemberSession session)
    {
        var identity = session.LogIdentity with { Member = MemberIds.New(), Epoch = session.LogIdentity.Epoch.Next() };
        var self = new Member(identity.Member, session.NodeId, host.Address, MemberRole.Voter);
        await host.StopSessionAsync();
        using (var log = DurableLog.Open(new LibcDisk(host.Folder.LogPath), LogOptions.Default with { KeepsSpare = true }))
        {
            var hardState = new HardState(log.HardState.Term.Next(), MemberId.None, log.HardState.Commit);
            log.Rebase(identity, hardState, ConfigurationCodec.Encode(new Configuration([self], [])));
        }

        host.Logger.LogWarning("Forced recovery: epoch {Epoch} starts with this node as the only member", identity.Epoch.Value);
        await host.StartSessionAsync();
    }
}
