using System.Collections.Immutable;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Discovery;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// The leader's periodic housekeeping. It initializes a new or recovered cluster, sends the cluster keys to future voters, marks
/// nodes as ready, expires unfinished joins and updates the cluster version. Each task works only from the current cluster state.
/// </summary>
internal sealed class LeaderDuties(
    NodeHost host,
    MemberSession session,
    Members members,
    CurrentLeaderLoop leaderLoop,
    RunCommand run
)
{
    private const int JoinTimeoutTicks = 12_000;
    private static readonly TimeSpan RoundInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The interval between runs of the housekeeping tasks while nothing is pending and no log entry is applied. It is short
    /// enough for tasks that are due at a scheduled time.
    /// </summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a new leader waits before adjusting the cluster time, so that all nodes have reported their clocks.
    /// </summary>
    private static readonly TimeSpan ClocksReportedAfter = TimeSpan.FromSeconds(2);

    private readonly Dictionary<NodeId, int> _unresponsiveTicks = [];
    private readonly DiskFaultHandover _diskHandover = new(host, session);
    private readonly ObserverPromoter _promotion = new(session, leaderLoop);
    private readonly DiscoveryPoller _discovery = new(session, run);
    private readonly DeadNodeRetirer _retirement = new(session, members, leaderLoop.SilenceOf);
    private readonly BackupScheduler _backupScheduler = new(session);
    private readonly FrontDoorUpkeep _frontDoor = new(session, host.Clock);
    private readonly UserTombstonePruner _tombstonePruner = new(session);
    private readonly PurgeSweeper _purgeSweeper = new(session);
    private readonly UserRebalancer _userRebalancer = new(session, () => leaderLoop.ScoreOf, TimeSpan.FromMinutes(1));
    private readonly InstanceRebalanceDuty _instanceRebalancer = new(session, () => leaderLoop.Input, TimeSpan.FromMinutes(1));
    private readonly RespreadDuty _respreading = new(session, () => leaderLoop.Input);
    private readonly KeyRotationDuty _keyRotation = new(host, session, leaderLoop.HasCaughtUp);
    private readonly KeyHolders _keys = new(session.LogIdentity.Member);
    private readonly KeyPresenceCheck _keyCheck = new(host, session);
    private AutopilotPolicy? _policy;
    private Term _recordedTerm;
    private Task _retiring = Task.CompletedTask;

    /// <summary>Runs the leader's housekeeping tasks until this node stops running as a Raft member.</summary>
    public async Task RunAsync()
    {
        var ended = session.Runner.Ended;
        while (!ended.IsCompleted)
        {
            var (moved, appliedIndex) = (session.LeaderMoved, session.Store.Applied);
            var isIdle = await RoundAsync();
            await Task.WhenAny(ended, session.IsElected ? AlignedDelay.WaitAsync(RoundInterval, host.Clock) : moved);
            if (isIdle)
            {
                await WaitWhileIdleAsync(appliedIndex, moved, ended);
            }
        }
    }

    /// <summary>Waits until a new entry is applied, leadership changes, or the idle interval has passed.</summary>
    private async Task WaitWhileIdleAsync(LogIndex appliedIndex, Task moved, Task ended)
    {
        using var awake = new CancellationTokenSource();
        var applied = session.Store.WaitAppliedAsync(appliedIndex.Next(), awake.Token);
        await Task.WhenAny(ended, moved, applied, AlignedDelay.WaitAsync(IdleInterval, host.Clock, awake.Token));
        await awake.CancelAsync();
    }

    /// <summary>
    /// Runs all housekeeping tasks once. Returns true if nothing is pending, so that the caller can wait for a state change.
    /// </summary>
    private async Task<bool> RoundAsync()
    {
        if (!session.Leads)
        {
            _unresponsiveTicks.Clear();
            _policy = null;
            return false;
        }

        if (session.LedFor > ClocksReportedAfter)
        {
            FollowClocks();
        }

        await TryAsync("checking for a full or slow disk", _diskHandover.CheckAsync);
        await TryAsync("the first command", ProposeBootstrapAsync);
        var state = session.Store.Read().State;
        if (state.Cluster is not { } cluster)
        {
            return false;
        }

        _keys.Update(session.Term, session.Configuration);
        SetPolicy(state);
        await TryAsync("a new epoch", () => BeginEpochAsync(state, cluster));
        await TryAsync("the event for a new leader", () => RecordLeaderAsync(cluster.ClusterVersion));
        await TryAsync("checking that the voters have the cluster keys", () => _keyCheck.RunAsync(_keys, IsResponsive));
        await TryAsync("sending the cluster keys to new voters", () => SendKeysAsync(state));
        await TryAsync("key rotation", () => _keyRotation.RunAsync(ResendKeysAsync));
        await TryAsync("marking nodes as ready", () => ReadyNodesAsync(state));
        await TryAsync("addresses and duties", () => SyncMembersAsync(state));
        await TryAsync("members that left", RemoveDepartedMembersAsync);
        await TryAsync("unfinished joins", () => ExpireJoinsAsync(state));
        await TryAsync("the cluster's time", SetTimeBackAsync);
        await TryAsync("promotion", () => _promotion.RunAsync(state));
        await StartRetiringAsync(state);
        await TryAsync("expired namespaces", DeleteExpiredNamespacesAsync);
        await TryAsync("the time and expired deleted components", () => PassTimeAsync(state));
        await TryAsync("starting scheduled backups", () => _backupScheduler.RunAsync(state));
        await TryAsync("starting scheduled services", () => StartDuePartsAsync(state));
        await TryAsync("the HTTPS components", () => _frontDoor.RunAsync(state));
        await TryAsync("pruning the records of removed users", () => _tombstonePruner.RunAsync(state));
        await TryAsync("removing the records of purged projects", () => _purgeSweeper.RunAsync(state));
        await TryAsync("moving users away from overloaded nodes", () => _userRebalancer.RunAsync(state));
        await TryAsync("moving instances away from overloaded nodes", () =>
            _instanceRebalancer.RunAsync(session.Store.Read().State)
        );
        await TryAsync("spreading stateless instances that share a node", _respreading.RunAsync);
        _discovery.StartDuePolls(state);
        return state.Nodes.Active.All(node => node is { State: NodeState.Ready, Member.IsNone: false });
    }

    /// <summary>An election must not raise the cluster's version, because that would rule out a downgrade.</summary>
    private async Task RecordLeaderAsync(uint clusterVersion)
    {
        var term = session.Term;
        if (term != _recordedTerm && clusterVersion >= FeatureVersions.LeaderEvents)
        {
            await ProposeAsync("election", e => e.RecordLeader = new RecordLeader());
        }

        _recordedTerm = term;
    }

    private void FollowClocks()
    {
        var wasApart = session.Time.IsSkewed;
        session.Time.Adjust(session.Store.Read().State.TimeMs);
        if (!wasApart && session.Time.IsSkewed)
        {
            host.Logger.LogWarning(
                "The nodes' clocks differ from the cluster time ({Time:u}) by days. This node's clock shows {Clock:u}. "
                    + "The cluster ignores the difference for an hour, in case the nodes' clocks are wrong. Check the nodes' "
                    + "time servers",
                session.Time.Now,
                host.Clock.GetUtcNow()
            );
        }
    }

    /// <summary>
    /// Sets the cluster time back if the nodes' clocks are far behind it. New commands use the corrected time immediately. The
    /// time stored in the cluster state changes when the SetTimeBack command is applied.
    /// </summary>
    private async Task SetTimeBackAsync()
    {
        if (session.Time.BackToMs is { } correctMs)
        {
            session.Time.SetFromLeader(correctMs);
            await ProposeAsync("the nodes' clocks are behind the cluster's time", e =>
                e.SetTimeBack = new SetTimeBack { TimeMs = correctMs }
            );
        }
    }

    /// <summary>
    /// Runs one housekeeping task. A failed task does not block the others, and is retried the next time the tasks run.
    /// </summary>
    private async Task TryAsync(string duty, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception failure)
            when (failure is RpcException or NotLeaderException or IdentityException or Store.StoreException or TimeoutException)
        {
            host.Logger.LogDebug("A leader task will be retried ({Duty}): {Reason}", duty, failure.Message);
        }
        catch (Exception failure) when (FaultTracker.IsRecoverable(failure) && !session.Ended.IsCompleted)
        {
            session.Faults.Record($"a leader task ({duty})", failure);
        }
    }

    /// <summary>The removal of a member waits for <see cref="SyncMembersAsync"/> in a later round, so no round may wait for it.</summary>
    private async Task StartRetiringAsync(ClusterState state)
    {
        if (_retiring.IsCompleted)
        {
            await _retiring;
            _retiring = TryAsync("retiring dead nodes", () => _retirement.RunAsync(state));
        }
    }

    private async Task ProposeBootstrapAsync()
    {
        var path = InitFlow.BootstrapPath(host.Folder);
        if (session.Store.Read().State.Cluster is null && File.Exists(path))
        {
            var bootstrap = BootstrapCluster.Parser.ParseFrom(await File.ReadAllBytesAsync(path));
            await ProposeAsync("init", e => e.BootstrapCluster = bootstrap);
        }

        if (session.Store.Read().State.Cluster is not null && File.Exists(path))
        {
            DurableFile.Delete(path);
        }
    }

    /// <summary>
    /// Updates the cluster state after a cluster recovery or restore. Stores the new epoch (the count of recoveries, taken from
    /// the Raft log) and this node's new Raft member id.
    /// </summary>
    private async Task BeginEpochAsync(ClusterState state, ClusterInfo cluster)
    {
        if (cluster.Epoch >= session.LogIdentity.Epoch)
        {
            return;
        }

        var own = state.Nodes.Find(new NodeId(session.NodeId));
        var command = new BeginEpoch { Epoch = session.LogIdentity.Epoch.Value, Reason = "recovery" };
        command.LostNodes.AddRange(state.Nodes.Active.Where(n => n.Id.Value != session.NodeId).Select(n => n.Id.Value));
        if (own is not null && own.Member != session.LogIdentity.Member)
        {
            await ProposeAsync("recovery", e => e.RejoinNode = new RejoinNode
                {
                    NodeId = session.NodeId,
                    OldMember = own.Member.ToString(),
                    NewMember = session.LogIdentity.Member.ToString(),
                    Address = host.Address,
                });
        }

        await ProposeAsync("recovery", e => e.BeginEpoch = command);
    }

    /// <summary>
    /// Sends the cluster keys to Raft members, which need the keys before they may vote. Voters always receive the keys. Learners
    /// receive them only while a voter is missing, unresponsive or about to be replaced. Failed sends are retried on the next
    /// call.
    /// </summary>
    private async Task SendKeysAsync(ClusterState state)
    {
        var configuration = session.Configuration;
        var voters = configuration.Voters.Select(m => m.Id).ToList();
        if (!host.IdentityFolder.KeyStore.Exists)
        {
            return;
        }

        var isVoterWanted =
            voters.Count < state.Settings.Voters
            || voters.Any(v => !IsResponsive(v))
            || configuration.Members.Values.Any(m =>
                m is { Wanted: WantedRole.Voter, Votes: false } or { Wanted: WantedRole.Observer, Votes: true }
            );
        var waiting = configuration
            .Members.Values.Where(m =>
                (m.Votes || (isVoterWanted && m.Wanted != WantedRole.Observer))
                && !_keys.Known.Contains(m.Id)
                && IsResponsive(m.Id)
            )
            .ToList();
        var recipients = await Task.WhenAll(waiting.Select(SendKeysAsync));
        _keys.Add(recipients.OfType<MemberId>());
    }

    /// <summary>Sends the keys again to all voters, and to the learners that may be promoted. Returns whether all have them.</summary>
    private async Task<bool> ResendKeysAsync()
    {
        var configuration = session.Configuration;
        var holders = configuration
            .All.Where(m => m.Id != session.LogIdentity.Member && (configuration.IsVoter(m.Id) || _keys.Known.Contains(m.Id)))
            .ToList();
        return holders.TrueForAll(m => IsResponsive(m.Id)) && !(await Task.WhenAll(holders.Select(SendKeysAsync))).Contains(null);
    }

    private async Task<MemberId?> SendKeysAsync(Member member)
    {
        try
        {
            using var ring = ClusterKeyLoader.RequireAll(host);
            await session
                .Channels.Client(member.Node, member.Address)
                .TakeCustodyAsync(KeyRing.ToMessage(ring.All), deadline: DateTime.UtcNow + TimeSpan.FromSeconds(3))
                .ResponseAsync;
            return member.Id;
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug(
                "Could not send the cluster keys to member {Member}: {Reason}",
                member.Id,
                failure.Status.Detail
            );
            return null;
        }
    }

    private void SetPolicy(ClusterState state)
    {
        var zones = session.Runner.Status.Configuration.Members.Values.ToImmutableDictionary(
            m => m.Id,
            m => state.Nodes.Find(new NodeId(m.Node))?.Datacenter ?? ""
        );
        var policy = new AutopilotPolicy
        {
            TargetVoters = state.Settings.Voters,
            MaxVoters = state.Settings.Voters,
            Prepared = _keys.Known,
            Zones = zones,
        };
        if (
            _policy is null
            || _policy.TargetVoters != policy.TargetVoters
            || !_policy.Prepared!.SetEquals(_keys.Known)
            || !_policy.Zones.SequenceEqual(zones)
        )
        {
            _policy = policy;
            session.Runner.SetPolicy(policy);
        }
    }

    /// <summary>
    /// Marks a joining node as ready once it has caught up with the log. Recovery of unresponsive nodes is handled by the leader
    /// loop instead.
    /// </summary>
    private async Task ReadyNodesAsync(ClusterState state)
    {
        var status = session.Runner.Status;
        foreach (var node in state.Nodes.Active.Where(n => n.State == NodeState.Commissioning))
        {
            var progress = status.Members.FirstOrDefault(m => m.Id == node.Member);
            var hasAll =
                node.Member == status.Self
                || (node.Member.IsNone && leaderLoop.HasCaughtUp(node.Id))
                || progress is { EverHeard: true, State: ReplicationState.Replicate, SilentTicks: < 50 }
                    && status.Commit - progress.Match < 256;
            if (hasAll)
            {
                await ProposeAsync("caught up", e => e.ChangeNodeState = new ChangeNodeState
                    {
                        Node = node.Id.Value,
                        From = node.State.Word(),
                        To = node.StateOnReturn.Word(),
                    });
            }
        }
    }

    /// <summary>
    /// Updates the Raft configuration from the node records. Applies address changes, and marks the members that are to
    /// give up their vote.
    /// </summary>
    private async Task SyncMembersAsync(ClusterState state)
    {
        foreach (var member in session.Runner.Status.Configuration.Members.Values)
        {
            if (state.Nodes.FindMember(member.Id) is { } node && UpdatedMember(node, member) != member)
            {
                await members.ChangeAsync(session, () =>
                    session.Runner.Status.Configuration.Members.TryGetValue(member.Id, out var now)
                        ? [new MemberChange.Put(UpdatedMember(node, now))]
                        : []
                );
            }
        }
    }

    private Member UpdatedMember(Node node, Member member) =>
        member with
        {
            Address = node.Address,
            Wanted = QuorumNode.WantedRoleOf(node, member, session.Configuration),
        };

    /// <summary>
    /// Finishes removals that a previous leader left incomplete. These are nodes that are being decommissioned, and Raft members
    /// whose node is no longer in the cluster.
    /// </summary>
    private async Task RemoveDepartedMembersAsync()
    {
        // Read the Raft members before the cluster state. A joining node enters the state first and Raft second, so in this order
        // it is never mistaken for a removed node.
        var configuration = session.Runner.Status.Configuration;
        var state = session.Store.Read().State;
        foreach (var node in state.Nodes.Active.Where(n => members.IsRemovalDue(session, n)).ToList())
        {
            await members.FinishLeavingAsync(session, node, "decommissioned", "", new Model.Actor(session.NodeName, -1, 0));
        }

        foreach (var member in configuration.Members.Values)
        {
            if (state.Nodes.Find(new NodeId(member.Node)) is null or { IsRemoved: true })
            {
                await members.RemoveAsync(session, member.Id);
            }
        }
    }

    /// <summary>Removes nodes whose first join never completed. A node that rejoins has no time limit.</summary>
    private async Task ExpireJoinsAsync(ClusterState state)
    {
        foreach (var node in state.Nodes.Active.Where(n => n is { State: NodeState.Commissioning, Transitions: <= 1 }))
        {
            var isResponsive = node.Member.IsNone ? leaderLoop.IsReporting(node.Id) : IsResponsive(node.Member);
            _unresponsiveTicks[node.Id] = isResponsive
                ? 0
                : _unresponsiveTicks.GetValueOrDefault(node.Id) + (int)(RoundInterval.TotalMilliseconds / 10);
            if (_unresponsiveTicks[node.Id] > JoinTimeoutTicks)
            {
                await ProposeAsync("the join was never completed", e =>
                    e.DismissNode = new DismissNode { Node = node.Id.Value, Why = "expired" }
                );
            }
        }
    }

    /// <summary>
    /// Records the time if that is due, and otherwise removes deleted components whose retention period has expired. The order
    /// matters: downtime must not count towards that period, and the first command after it postpones the expiry.
    /// </summary>
    private async Task PassTimeAsync(ClusterState state)
    {
        if (TimeRecords.IsDue(state, session.Time.NowMs))
        {
            await ProposeAsync("the cluster's time has advanced", e => e.PassTime = new PassTime());
            return;
        }

        foreach (
            var deleted in state.Running.Deleted.Values.Where(item => item.ExpiresMs > 0 && item.ExpiresMs <= session.Time.NowMs)
        )
        {
            await ProposeAsync("the retention period of the deleted project has expired", e => e.DeleteComponent =
                    new DeleteComponent
                    {
                        Name = deleted.Name,
                        IfVersion = deleted.Version,
                        Data = DataRetention.Purged.Word(),
                    });
        }
    }

    private async Task StartDuePartsAsync(ClusterState state)
    {
        foreach (var command in PartRuns.Due(state, session.Time.NowMs))
        {
            await ProposeAsync("the scheduled run is due", e => e.ChangeComponent = command);
        }
    }

    private async Task DeleteExpiredNamespacesAsync()
    {
        // A new epoch cancels the expiries, so none may take effect before it has begun.
        var state = session.Store.Read().State;
        foreach (
            var command in state.Cluster!.Epoch < session.LogIdentity.Epoch
                ? []
                : NamespaceCommands.Expired(state, session.Time.NowMs)
        )
        {
            await ProposeAsync("the namespace has expired", e => e.DeleteNamespace = command);
        }
    }

    private bool IsResponsive(MemberId member) =>
        member == session.LogIdentity.Member
        || session.Runner.Status.Members.FirstOrDefault(m => m.Id == member) is { EverHeard: true, SilentTicks: < 100 };

    private Task<CommandReply> ProposeAsync(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), cause);
        fill(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}
