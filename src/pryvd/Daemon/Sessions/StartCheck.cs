using Grpc.Core;
using Pryv.Consensus;
using Pryv.Consensus.Log;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Identity;
using Pryvd.Peers;
using Pryvd.Peers.Links;

namespace Pryvd.Sessions;

/// <summary>
/// Asks the peers whether this node may start with the data on its disk. There are four checks. (1) The log must not be from
/// before a cluster recovery or restore, because the node could then form a second cluster. (2) A clone of a running node must
/// not start. (3) A node whose disk lost acknowledged log entries must not vote. (4) After a join or an upgrade, all
/// peers must run a compatible version.
/// </summary>
internal static class StartCheck
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The only voter waits longer for answers, because it elects itself and is not checked again.</summary>
    private static readonly TimeSpan OnlyVoterQueryTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Timeout for checking the peers' versions at the first start after an upgrade.</summary>
    private static readonly TimeSpan VersionCheckTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often a cloned machine contacts the original node, so that the cluster keeps warning about the clone.
    /// </summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromSeconds(5);

    /// <summary>Runs the startup checks against the peers.</summary>
    /// <param name="own">
    /// The cluster id, epoch and member id of this node's Raft log. The member id is empty if the node has no log.
    /// </param>
    /// <param name="known">
    /// The last known Raft members, including this node with its previous address. The sequence is enumerated before this method
    /// returns.
    /// </param>
    /// <param name="isOnlyVoter">
    /// Whether no entry can be committed without this node. The commit index of a peer then proves what this node acknowledged.
    /// </param>
    /// <returns>
    /// The highest log index that this member ever acknowledged. If the disk is outdated, returns the maximum index instead. The
    /// disk is outdated if it stores a lower start count or uptime than peers have seen.
    /// </returns>
    /// <exception cref="SessionException">This node must not start.</exception>
    public static Task<LogIndex> RunAsync(
        LogIdentity own,
        IEnumerable<Member> known,
        SessionContext context,
        CancellationToken stop,
        bool isOnlyVoter = false
    )
    {
        var members = known
            .Concat(context.Peers.Read())
            .Where(member => member.Address.Length > 0)
            .DistinctBy(member => member.Node)
            .Take(Configuration.MaxMembers + 1)
            .ToList();
        return Task.Run(() => CheckWithPeersAsync(own, members, isOnlyVoter, context, stop), stop);
    }

    /// <summary>
    /// At the first start after an upgrade, asks the peers that the stored state lists with an incompatible release. Later starts
    /// skip this, so that an old node which returns cannot keep the others from restarting.
    /// </summary>
    /// <exception cref="SessionException">One of these peers still runs that release.</exception>
    public static async Task CheckUpgradeAsync(Model.ClusterState state, SessionContext context, CancellationToken stop)
    {
        var self = new Model.NodeId(context.Identity.Cluster.NodeId);
        if (state.Nodes.Find(self)?.CommandVersion < CommandVersions.Known)
        {
            var outdated = state
                .Nodes.Active.Where(node => node.Id != self && node.CommandVersion < CommandVersions.Floor)
                .Select(node => new Member(MemberId.None, node.Id.Value, node.Address, MemberRole.Learner))
                .Take(Configuration.MaxMembers);
            using var channels = CreateChannels(context);
            await RequireCompatibleAsync(channels, outdated, stop);
        }
    }

    /// <summary>Returns the error message for a member from before the cluster's last recovery.</summary>
    public static string OldEpochMessage(Epoch own, Epoch newest, SessionContext context) =>
        $"the cluster was recovered or restored without this node. The cluster is in epoch {newest}, but this node's "
        + $"log is from epoch {own} and may contain entries that the cluster no longer has. To rejoin, run 'pryvd node add' "
        + $"for this machine, or {context.HowToRejoin}";

    public static SessionException OldEpochError(Epoch own, Epoch newest, bool isOnlyVoter, SessionContext context) =>
        new(OldEpochMessage(own, newest, context)) { EndedEpoch = own, IsSuperseded = isOnlyVoter };

    /// <summary>
    /// Checks that no other machine uses this node's id at any of the given addresses. Answers from this process itself, or from
    /// a node in an earlier cluster epoch, are ignored.
    /// </summary>
    /// <exception cref="SessionException">The node is running elsewhere, so this machine is a clone.</exception>
    public static async Task RequireAloneAsync(
        SessionContext context,
        Epoch epoch,
        IEnumerable<string> addresses,
        CancellationToken stop
    )
    {
        using var channels = CreateChannels(context);
        var question = PeerProtocol.StartOf(
            new LogIdentity(Guid.ParseExact(context.Identity.Cluster.ClusterId, "N"), MemberId.None, epoch),
            context.RunId,
            context.Own.Current
        );
        var otherAddresses = addresses.Distinct().Where(address => address != context.Own.Current).ToList();
        var answers = await Task.WhenAll(
            otherAddresses.Select(peerAddress =>
                QueryPeerAsync(channels, question, context.Identity.Cluster.NodeId, peerAddress, stop)
            )
        );
        if (
            answers.FirstOrDefault(answer =>
                answer?.Start is { Run.Length: > 0 } start && start.Run != context.RunId && start.Epoch >= epoch.Value
            ) is
            { } other
        )
        {
            var peerAddress = otherAddresses[Array.IndexOf(answers, other)];
            throw new SessionException(
                $"this machine is a copy of node {context.Identity.Cluster.NodeName}, which runs at {peerAddress}. "
                    + "Nothing is started on this machine, and its disk is not changed. To turn this machine into a new "
                    + "node, run 'pryvd leave --force' here, give it another host name, and join with a new token. To "
                    + "replace the other machine instead, shut it down permanently, and then restart pryvd here."
            )
            {
                RunsAt = peerAddress,
            };
        }
    }

    /// <summary>
    /// Runs on a machine that was cloned from a node. Keeps contacting the original, so that the cluster can warn about the
    /// clone.
    /// </summary>
    public static async Task RemindAsync(SessionContext context, string peerAddress, Func<bool> isRefused, CancellationToken stop)
    {
        while (isRefused())
        {
            try
            {
                await RequireAloneAsync(context, Epoch.First, [peerAddress], stop);
            }
            catch (SessionException)
            {
                // This error is expected while the original node is still running.
            }

            await Task.WhenAny(Task.Delay(ReminderInterval, context.Clock, stop));
            if (stop.IsCancellationRequested)
            {
                return;
            }
        }
    }

    private static async Task<LogIndex> CheckWithPeersAsync(
        LogIdentity own,
        IReadOnlyList<Member> members,
        bool isOnlyVoter,
        SessionContext context,
        CancellationToken stop
    )
    {
        var self = context.Identity.Cluster.NodeId;
        using var channels = CreateChannels(context);
        if (context.Counters.Starts == 0)
        {
            await RequireCompatibleAsync(channels, members.Where(member => member.Node != self), stop);
        }

        var question = PeerProtocol.StartOf(own, context.RunId, context.Own.Current);
        var timeout = isOnlyVoter ? OnlyVoterQueryTimeout : QueryTimeout;
        var answers = (
            await Task.WhenAll(
                members
                    .Where(member => member.Node != self)
                    .Select(member => QueryPeerAsync(channels, question, member.Node, member.Address, stop, timeout))
            )
        )
            .OfType<LinkAnswer>()
            .ToList();

        // Check first whether this machine is a clone of a running node. The other checks print recovery advice, and following
        // that advice on a clone would push the original node out of the cluster.
        await RequireAloneAsync(
            context,
            own.Epoch,
            members
                .Where(member => member.Node == self)
                .Select(member => member.Address)
                .Concat(answers.SelectMany(answer => answer.Start?.Addresses ?? [])),
            stop
        );

        // A hidden node's address does not lead to the original. The error is temporary, because the connections of a machine that
        // has lost power stay open for a few seconds.
        if (answers.Find(answer => answer.Start is { ConnectedFrom.Length: > 0 }) is { } withOriginal)
        {
            throw new SessionException(
                $"another machine is connected to the cluster as node {context.Identity.Cluster.NodeName}, from "
                    + $"{withOriginal.Start.ConnectedFrom}. This machine starts when that one is off. To make it a new node, run "
                    + "'pryvd leave --force' here, give it another host name, and join with a new token."
            )
            {
                IsTemporary = true,
            };
        }

        var newest = new Epoch(answers.Select(answer => answer.NewerEpoch).Append(own.Epoch.Value).Max());
        if (newest > own.Epoch && !own.Member.IsNone)
        {
            throw OldEpochError(own.Epoch, newest, isOnlyVoter, context);
        }

        var starts = answers.Select(answer => answer.Start).OfType<StartAnswer>().ToList();
        if (starts.Exists(start => start.Starts > context.Counters.Starts || start.Hours > context.Counters.Hours))
        {
            return new LogIndex(long.MaxValue);
        }

        var commits = starts.Where(start => isOnlyVoter && start.Epoch == own.Epoch.Value).Select(start => start.Commit);
        return new LogIndex(starts.Select(start => start.Acknowledged).Concat(commits).Append(0).Max());
    }

    /// <summary>Checks the versions of the peers.</summary>
    /// <exception cref="SessionException">A node runs a release that is too old to work with this one.</exception>
    private static async Task RequireCompatibleAsync(PeerChannels channels, IEnumerable<Member> others, CancellationToken stop)
    {
        var answers = await Task.WhenAll(
            others.Select(async member =>
            {
                try
                {
                    return await channels
                        .Client(member.Node, member.Address)
                        .HelloAsync(
                            new HelloRequest { ProtocolVersion = PeerProtocol.Version },
                            deadline: DateTime.UtcNow + VersionCheckTimeout,
                            cancellationToken: stop
                        )
                        .ResponseAsync;
                }
                catch (RpcException)
                {
                    // The peer is not running, or has not started yet.
                    return null;
                }
            })
        );
        if (answers.FirstOrDefault(answer => answer?.CommandVersion < CommandVersions.Floor) is { } older)
        {
            var (oldest, present) = (
                CommandVersions.ReleaseOf(CommandVersions.Floor),
                CommandVersions.ReleaseOf(CommandVersions.Known)
            );
            throw new SessionException(
                $"node {older.Node} runs pryvd {CommandVersions.ReleaseOf(older.CommandVersion)}, which is not compatible with {present}. Nothing was changed. "
                    + $"Install {oldest} here and on all other nodes; when all of them run it, upgrade them to {present}."
            )
            {
                IsTemporary = true,
            };
        }
    }

    /// <summary>
    /// Creates separate channels that connect only to the given address and ignore other known addresses of the node.
    /// </summary>
    private static PeerChannels CreateChannels(SessionContext context) =>
        new(() => context.Identity.Certificate, new PeerCertificates(context.Identity.Authority, _ => false), _ => { })
        {
            Dialer = context.Dialer,
        };

    /// <summary>
    /// Sends a query to one peer. Returns null if the peer does not answer; a missing answer does not block startup.
    /// </summary>
    public static async Task<LinkAnswer?> QueryPeerAsync(
        PeerChannels channels,
        LinkOpening question,
        string node,
        string address,
        CancellationToken stop,
        TimeSpan? timeout = null
    )
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(timeout ?? QueryTimeout);
        try
        {
            var link = await channels.LinkAsync(node, address, PeerProtocol.Messages, deadline.Token);
            await using var stream = link.Stream;
            return await LinkQuery.QueryAsync(stream, question, deadline.Token);
        }
        catch (Exception)
        {
            // Ignore the failure: nothing is listening, the wrong node answered, the query timed out, or the answer was invalid.
            // The regular connection to this peer will hit the same error and report it.
            return null;
        }
    }
}
