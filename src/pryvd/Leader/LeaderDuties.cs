using System.Collections.Immutable;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Discovery;
using Pryvd.Hosting;
using Pryvd.Identity;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// The housekeeping that a leader repeats while it leads: the bootstrap command, new epochs, keys for future voters, marking
/// nodes ready, expiring unfinished joins, and the cluster version. Each step works from the current state.
/// </summary>
internal sealed class LeaderDuties(NodeHost host, MemberSession session, Members members, CurrentOverseer overseeing, RunCommand run)
{
    private const int JoinPatienceTicks = 12_000;
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(200);

    /// <summary>The interval when nothing is pending and nothing was applied. Purely time-driven duties are not urgent.</summary>
    private static readonly TimeSpan CalmPace = TimeSpan.FromSeconds(1);

    /// <summary>By then all nodes have reported their clocks, so this leader's own clock does not decide alone.</summary>
    private static readonly TimeSpan ClocksHeardAfter = TimeSpan.FromSeconds(2);

    private readonly Dictionary<NodeId, int> _unheard = [];
    private readonly MakingWay _makingWay = new(host, session);
    private readonly Promotion _promotion = new(session, overseeing);
    private readonly Discovering _discovering = new(session, run);
    private readonly Retiring _retiring = new(session, members, overseeing.MissedFor);
    private readonly Scheduling _scheduling = new(session);
    private readonly ForgettingUsers _forgetting = new(session);
    private readonly UserRelieving _userRelieving = new(session, () => overseeing.ScoreOf, TimeSpan.FromMinutes(1));
    private readonly InstanceRelieving _instanceRelieving = new(session, () => overseeing.Input, TimeSpan.FromMinutes(1));
    private readonly KeyHolders _keys = new(session.LogIdentity.Member);
    private AutopilotPolicy? _policy;

    /// <summary>Runs until the session ends.</summary>
    public async Task RunAsync()
    {
        var ended = session.Runner.Ended;
        while (!ended.IsCompleted)
        {
            var (moved, seen) = (session.LeaderMoved, session.Store.Applied);
            var isCalm = await RoundAsync();
            await Task.WhenAny(ended, session.IsElected ? Task.Delay(Pace) : moved);
            if (isCalm)
            {
                await RestAsync(seen, moved, ended);
            }
        }
    }

    /// <summary>Waits until a new entry is applied, leadership changes, or the idle interval has passed.</summary>
    private async Task RestAsync(LogIndex seen, Task moved, Task ended)
    {
        using var awake = new CancellationTokenSource();
        var applied = session.Store.WaitAppliedAsync(seen.Next(), awake.Token);
        await Task.WhenAny(ended, moved, applied, Task.Delay(CalmPace - Pace, awake.Token));
        await awake.CancelAsync();
    }

    /// <summary>
    /// Runs all duties once. Returns true if nothing is pending, so that the next round may wait for a state change.
    /// </summary>
    private async Task<bool> RoundAsync()
    {
        if (!session.Leads)
        {
            _unheard.Clear();
            _policy = null;
            return false;
        }

        if (session.LedFor > ClocksHeardAfter)
        {
            FollowClocks();
        }

        await TryAsync("a disk that is full or slow", _makingWay.LookAsync);
        await TryAsync("the first command", ProposeBootstrapAsync);
        var state = session.Store.Read().State;
        if (state.Cluster is not { } cluster)
        {
            return false;
        }

        _keys.Look(session.Term, session.Configuration);
        SetPolicy(state);
        await TryAsync("a new epoch", () => BeginEpochAsync(state, cluster));
        await TryAsync("keys for future voters", () => GiveCustodyAsync(state));
        await TryAsync("nodes that are ready", () => ReadyNodesAsync(state));
        await TryAsync("addresses and duties", () => FollowNodesAsync(state));
        await TryAsync("members that left", RemoveLeftMembersAsync);
        await TryAsync("unfinished joins", () => ExpireJoinsAsync(state));
        await TryAsync("the cluster's time", () => SetTimeBackAsync(state));
        await TryAsync("promotion", () => _promotion.RunAsync(state));
        await TryAsync("retiring dead nodes", () => _retiring.RunAsync(state));
        await TryAsync("expired deleted components", () => PurgeAsync(state));
        await TryAsync("backups that are due", () => _scheduling.RunAsync(state));
        await TryAsync("users who left long ago", () => _forgetting.RunAsync(state));
        await TryAsync("users on nodes that are short of resources", () => _userRelieving.RunAsync(state));
        await TryAsync("instances on nodes that are short of resources", () => _instanceRelieving.RunAsync(session.Store.Read().State));
        _discovering.Look(state);
        return state.Nodes.Living.All(node => node is { State: NodeState.Ready, Member.IsNone: false });
    }

    private void FollowClocks()
    {
        var wasApart = session.Time.IsApart;
        session.Time.Look(session.Store.Read().State.TimeMs);
        if (!wasApart && session.Time.IsApart)
        {
            host.Logger.LogWarning(
                "The nodes' clocks differ by days from the cluster's time, {Time:u}; this node's clock says {Clock:u}. The cluster keeps its own time for an hour, in case the clocks are wrong: check their time servers",
                session.Time.Now, host.Clock.GetUtcNow());
        }
    }

    /// <summary>
    /// New commands are stamped with the corrected time immediately. It takes effect when this command is applied.
    /// </summary>
    private async Task SetTimeBackAsync(ClusterState state)
    {
        if (session.Time.BackToMs is { } right && CommandVersions.Behind(state, CommandVersions.Second) is null)
        {
            session.Time.Told(right);
            await ProposeAsync("the nodes' clocks are behind the cluster's time", e => e.SetTimeBack = new SetTimeBack { TimeMs = right });
        }
    }

    /// <summary>A duty that fails is retried in the next round and does not block the others.</summary>
    private async Task TryAsync(string duty, Func<Task> action)
    {
        try
        {
            await action();
        }
        catch (Exception failure) when (failure is RpcException or NotLeaderException or IdentityException or Store.StoreException or TimeoutException)
        {
            host.Logger.LogDebug("A leader's duty will be retried ({Duty}): {Reason}", duty, failure.Message);
        }
        catch (Exception failure) when (Faults.IsOfWork(failure) && !session.Ended.IsCompleted)
        {
            session.Faults.Note($"a duty of the leader ({duty})", failure);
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
    /// After a recovery or restore, the log's epoch is ahead of the state's. This updates the state's epoch and records this
    /// node's new member id.
    /// </summary>
    private async Task BeginEpochAsync(ClusterState state, ClusterInfo cluster)
    {
        if (cluster.Epoch >= session.LogIdentity.Epoch)
        {
            return;
        }

        var own = state.Nodes.Find(new NodeId(session.NodeId));
        var begin = new BeginEpoch { Epoch = session.LogIdentity.Epoch.Value, Reason = "recovery" };
        begin.LostNodes.AddRange(state.Nodes.Living.Where(n => n.Id.Value != session.NodeId).Select(n => n.Id.Value));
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

        await ProposeAsync("recovery", e => e.BeginEpoch = begin);
    }

    /// <summary>
    /// Sends the cluster keys to members before they may vote: to voters, and to learners while a voter is missing, unresponsive
    /// or about to be replaced. A member that does not answer is retried in the next round. A member that stopped voting has
    /// dropped its keys.
    /// </summary>
    private async Task GiveCustodyAsync(ClusterState state)
    {
        var configuration = session.Configuration;
        var voters = configuration.Voters.Select(m => m.Id).ToList();
        var custody = host.IdentityFolder.Custody;
        if (!custody.Exists)
        {
            return;
        }

        var isVoterWanted = voters.Count < state.Settings.Voters || voters.Any(v => !HeardOf(v)) || configuration.Members.Values.Any(m => m is { Wanted: WantedRole.Voter, Votes: false } or { Wanted: WantedRole.Observer, Votes: true });
        var waiting = configuration.Members.Values
            .Where(m => (m.Votes || (isVoterWanted && m.Wanted != WantedRole.Observer)) && !_keys.Known.Contains(m.Id) && HeardOf(m.Id))
            .ToList();
        var given = await Task.WhenAll(waiting.Select(m => GiveCustodyAsync(m, custody)));
        _keys.Given(given.OfType<MemberId>());
    }

    private async Task<MemberId?> GiveCustodyAsync(Member member, CustodyFolder custody)
    {
        try
        {
            using var keys = custody.Load();
            await session.Channels.Client(member.Node, member.Address)
                .TakeCustodyAsync(keys.ToMessage(), deadline: DateTime.UtcNow + TimeSpan.FromSeconds(3)).ResponseAsync;
            return member.Id;
        }
        catch (RpcException failure)
        {
            host.Logger.LogDebug("Member {Member} did not take the keys: {Reason}", member.Id, failure.Status.Detail);
            return null;
        }
    }

    private void SetPolicy(ClusterState state)
    {
        var zones = session.Runner.Status.Configuration.Members.Values
            .ToImmutableDictionary(m => m.Id, m => state.Nodes.Find(new NodeId(m.Node))?.Datacenter ?? "");
        var policy = new AutopilotPolicy { TargetVoters = state.Settings.Voters, Prepared = _keys.Known, Zones = zones };
        if (_policy is null || _policy.TargetVoters != policy.TargetVoters || !_policy.Prepared!.SetEquals(_keys.Known) || !_policy.Zones.SequenceEqual(zones))
        {
            _policy = policy;
            session.Runner.SetPolicy(policy);
        }
    }

    /// <summary>
    /// Marks a joining node as ready once it has caught up. The leader loop, not this duty, decides whether an unresponsive node
    /// has recovered.
    /// </summary>
    private async Task ReadyNodesAsync(ClusterState state)
    {
        var status = session.Runner.Status;
        foreach (var node in state.Nodes.Living.Where(n => n.State == NodeState.Commissioning))
        {
            var progress = status.Members.FirstOrDefault(m => m.Id == node.Member);
            var hasAll = node.Member == status.Self
                || (node.Member.IsNone && overseeing.HasCaughtUp(node.Id))
                || progress is { EverHeard: true, State: ReplicationState.Replicate, SilentTicks: < 50 } && status.Commit - progress.Match < 256;
            if (hasAll)
            {
                await ProposeAsync("caught up", e => e.ChangeNodeState = new ChangeNodeState
                {
                    Node = node.Id.Value,
                    From = node.State.Word(),
                    To = node.Returning.Word(),
                });
            }
        }
    }

    /// <summary>
    /// Updates the Raft members from the node records: a changed address is used for replication, and a node that is no longer a
    /// manager stops voting.
    /// </summary>
    private async Task FollowNodesAsync(ClusterState state)
    {
        foreach (var member in session.Runner.Status.Configuration.Members.Values)
        {
            if (state.Nodes.FindMember(member.Id) is { } node && Following(node, member) != member)
            {
                await members.ChangeAsync(session, () => session.Runner.Status.Configuration.Members.TryGetValue(member.Id, out var now)
                    ? [new MemberChange.Put(Following(node, now))]
                    : []);
            }
        }
    }

    private static Member Following(Node node, Member member)
    {
        var wanted = member.Wanted;
        if (!node.Has(Duty.Manager))
        {
            wanted = WantedRole.Observer;
        }
        else if (wanted == WantedRole.Observer)
        {
            wanted = Enum.Parse<WantedRole>(node.Role.Word(), ignoreCase: true);
        }

        return member with { Address = node.Address, Wanted = wanted };
    }

    /// <summary>
    /// Finishes removals that a previous leader left incomplete: nodes that are being decommissioned, and members whose node is
    /// gone.
    /// </summary>
    private async Task RemoveLeftMembersAsync()
    {
        // Read the members before the state, because a node that is admitted concurrently appears in the state before it becomes
        // a member.
        var configuration = session.Runner.Status.Configuration;
        var state = session.Store.Read().State;
        foreach (var node in state.Nodes.Living.Where(n => n.State == NodeState.Decommissioning && !members.IsLeaving(n.Id)).ToList())
        {
            await members.FinishLeavingAsync(session, node, "decommissioned", "", new Model.Actor(session.NodeName, -1, 0));
        }

        foreach (var member in configuration.Members.Values)
        {
            if (state.Nodes.Find(new NodeId(member.Node)) is null or { IsGone: true })
            {
                await members.RemoveAsync(session, member.Id);
            }
        }
    }

    /// <summary>Removes nodes whose first join never completed. A node that rejoins has no time limit.</summary>
    private async Task ExpireJoinsAsync(ClusterState state)
    {
        foreach (var node in state.Nodes.Living.Where(n => n is { State: NodeState.Commissioning, Transitions: <= 1 }))
        {
            var isHeard = node.Member.IsNone ? overseeing.Hears(node.Id) : HeardOf(node.Member);
            _unheard[node.Id] = isHeard ? 0 : _unheard.GetValueOrDefault(node.Id) + (int)(Pace.TotalMilliseconds / 10);
            if (_unheard[node.Id] > JoinPatienceTicks)
            {
                await ProposeAsync("the join was never completed", e => e.DismissNode = new DismissNode { Node = node.Id.Value, Why = "expired" });
            }
        }
    }

    /// <summary>
    /// Purges expired deleted components. One that was restored in the meantime has a new version and is left alone. After a gap,
    /// the time is written first, because that shifts the expiry times.
    /// </summary>
    private async Task PurgeAsync(ClusterState state)
    {
        if (session.Time.NowMs - state.TimeMs >= Deletions.PaceMs && state.Running.Deleted.Values.Any(item => item.EndsMs > 0))
        {
            await ProposeAsync("deleted components are waiting to expire", e => e.PassTime = new PassTime());
            return;
        }

        foreach (var deleted in state.Running.Deleted.Values.Where(item => item.EndsMs > 0 && item.EndsMs <= session.Time.NowMs))
        {
            await ProposeAsync("its retention period after the deletion has expired", e => e.DeleteComponent = new DeleteComponent { Name = deleted.Name, IfVersion = deleted.Version, Data = LeftData.Purged.Word() });
        }
    }

    private bool HeardOf(MemberId member) =>
        member == session.LogIdentity.Member
        || session.Runner.Status.Members.FirstOrDefault(m => m.Id == member) is { EverHeard: true, SilentTicks: < 100 };

    private Task<CommandReply> ProposeAsync(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = RequestIds.Envelope("", new Model.Actor(session.NodeName, -1, 0), cause);
        fill(envelope);
        return LeaderCalls.ProposeAsync(session, envelope);
    }
}
