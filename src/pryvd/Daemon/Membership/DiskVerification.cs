using System.Diagnostics;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Users;
using Pryvd.Peers;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Checks whether this node's disk was restored from an older image, retrying until the other nodes are reachable.
/// <see cref="StartCheck"/> makes the same check at startup, but only once, so that a node can start and vote even if no peer
/// answers.
/// </summary>
internal sealed class DiskVerification(NodeHost host, ClusterSession session, LeaderCalls leaderCalls)
{
    /// <summary>
    /// After startup, the node checks whether its disk was restored from an old image, which may contain instances that have
    /// since moved. An instance without a standby copy or replica waits at most this long for that check.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan StandbyNodeTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A disk counts as restored from an old image if its uptime counter is more than this many hours behind the value that a
    /// peer reports. The tolerance is needed because images of several machines taken at about the same time can differ by one
    /// hour.
    /// </summary>
    private const long HoursTolerance = 1;

    private readonly NodeId _self = new(session.NodeId);
    private bool _isStartCounted;
    private long? _standbyWaitStarted;

    private DiskTrust Trust => session.Context.Trust;

    private ClusterState State => session.Store.Read().State;

    public async Task RunAsync()
    {
        using var grace = new Timer(_ => Trust.EndGrace(), null, Grace, Timeout.InfiniteTimeSpan);
        var interval = MinInterval;
        while (!session.Ended.IsCompleted)
        {
            var changed = Trust.Changed;
            if (Trust.IsVerified)
            {
                await Task.WhenAny(changed, session.Ended);
                continue;
            }

            var leaderMoved = session.LeaderMoved;
            await TryAsync(leaderMoved);
            await Task.WhenAny(leaderMoved, session.Ended, Task.Delay(interval, host.Clock));
            interval = Backoff.Next(interval, MaxInterval);
        }
    }

    /// <summary>
    /// Checks once that the disk was not restored from an old image. A leader change cancels the check, so that the next attempt
    /// need not wait for dead nodes to time out.
    /// </summary>
    private async Task TryAsync(Task leaderMoved)
    {
        using var abandon = new CancellationTokenSource();
        var attempt = CheckAsync(abandon.Token);
        await Task.WhenAny(attempt, leaderMoved, session.Ended);
        await abandon.CancelAsync();
        try
        {
            await attempt;
        }
        catch (Exception failure)
            when (failure is OperationCanceledException or TimeoutException or RpcException or SessionException)
        {
            // A SessionException means that this machine is a clone of another node. It is only logged here, because
            // DuplicateNodeCheck stops clones.
            host.Logger.LogDebug("The disk could not be verified yet: {Reason}", failure.Message);
        }
    }

    private async Task CheckAsync(CancellationToken cancel)
    {
        var leads = session.Leads;
        var fromLeader = session.Leader is { } leader ? await QueryAsync(leader.Node, leader.Address, cancel) : null;
        if (!leads && await RejoinIfLogIsOldAsync([fromLeader], cancel))
        {
            return;
        }

        var isLed = leads || fromLeader is { Leads: true };
        if (isLed)
        {
            var commit = new LogIndex(Math.Max(session.Commit.Value, fromLeader?.Commit ?? 0));
            await CatchUpAsync(commit, cancel);
        }

        var peers = PeersToQuery(State, withMembers: !isLed);
        var answers = await Task.WhenAll(peers.Select(peer => QueryAsync(peer.Key, peer.Value, cancel)));
        cancel.ThrowIfCancellationRequested();
        if (!leads && await RejoinIfLogIsOldAsync(answers, cancel))
        {
            return;
        }

        if (isLed && answers.Contains(null) && ShouldWaitForStandbyNodes())
        {
            return;
        }

        await JudgeHomesAsync(StandbySnapshotTimes(answers), isLed, cancel);
    }

    /// <summary>
    /// Whether to keep waiting for an answer from a node whose standby copies may be newer than this node's data. After a full
    /// cluster restart, that node may start a few seconds later than the majority. The wait ends when the leader marks it as
    /// unresponsive, or after a timeout.
    /// </summary>
    private bool ShouldWaitForStandbyNodes()
    {
        _standbyWaitStarted ??= Stopwatch.GetTimestamp();
        return Stopwatch.GetElapsedTime(_standbyWaitStarted.Value) < StandbyNodeTimeout;
    }

    private async Task CatchUpAsync(LogIndex commit, CancellationToken cancel)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        timeout.CancelAfter(CatchUpTimeout);
        await session.Store.WaitAppliedAsync(commit, timeout.Token);
    }

    private async Task JudgeHomesAsync(Dictionary<InstanceId, long> standbys, bool isLed, CancellationToken cancel)
    {
        var state = State;
        var homesMs = HomesLastUsedFile.Read(host.Folder);
        var isOld =
            homesMs is { } usedMs && standbys.Any(copy => CopyPolicy.ProvesOldDisk(state, _self, copy.Key, usedMs, copy.Value));
        if (!isLed)
        {
            if (homesMs is not null && !isOld)
            {
                ReleaseConfirmed(state, standbys);
            }

            return;
        }

        if (isOld)
        {
            host.Logger.LogWarning(
                "This disk was restored from an old image: an instance's standby on another node has newer data"
            );
            var command = new RecordOldDisk { NodeId = _self.Value, DiskMs = Math.Max(1, homesMs!.Value) };
            command.Standbys.Add(standbys.ToDictionary(copy => $"{copy.Key}", copy => copy.Value));
            await DataReports.RecordOldDiskAsync(leaderCalls, session, command, cancel);
        }

        // Count this start only after the disk is verified. Otherwise a node restored from an old image could escape detection by
        // restarting until its count matches the cluster's.
        if (!_isStartCounted)
        {
            _isStartCounted = true;
            session.Context.CountStart();
        }

        _standbyWaitStarted = null;
        Trust.Verify();
    }

    /// <summary>Lets an instance start without a leader, once its standby node has confirmed that it has no newer data.</summary>
    private void ReleaseConfirmed(ClusterState state, Dictionary<InstanceId, long> standbys)
    {
        foreach (var assignment in state.Running.Assignments.On(_self))
        {
            if (
                assignment.History.PreviousStandby is null
                && standbys.ContainsKey(assignment.Instance)
                && !UserReplicaRules.MayBeTakenOver(state, assignment.Instance)
            )
            {
                Trust.Release(assignment.Instance);
            }
        }
    }

    /// <summary>Rejoins the cluster and returns true if a peer's answer shows that this node's log is outdated.</summary>
    /// <exception cref="SessionException">This machine is a clone of another node and must not replace that node.</exception>
    private async Task<bool> RejoinIfLogIsOldAsync(IEnumerable<StartAnswer?> answers, CancellationToken cancel)
    {
        if (answers.OfType<StartAnswer>().FirstOrDefault(ProvesOldLog) is not { } proof)
        {
            return false;
        }

        // The peer's answer suggests that this node's log is outdated. This may be a race, because this node acknowledges entries
        // before it updates the log position that is read here. Wait for the next Raft step and check again.
        var answeredAt = Stopwatch.GetTimestamp();
        while (session.LastStepTimestamp <= answeredAt)
        {
            await Task.Delay(MinInterval, host.Clock, cancel);
        }

        if (!ProvesOldLog(proof))
        {
            return false;
        }

        await StartCheck.RequireAloneAsync(session.Context, session.Epoch, proof.Addresses, cancel);
        cancel.ThrowIfCancellationRequested();

        // Rejoin in a separate task and do not await it. Rejoining stops the current ClusterSession, which would otherwise wait
        // for itself.
        var error = SessionException.ForOutdatedDisk(host.Folder, State);
        _ = Task.Run(() => host.RejoinWithOldDiskAsync(session, error), CancellationToken.None);
        await session.Ended;
        return true;
    }

    private bool ProvesOldLog(StartAnswer answer)
    {
        var (starts, hours) = session.Context.Counters;
        var isCountBehind = answer.Starts > starts || answer.Hours > hours + HoursTolerance;
        if (session is MemberSession member)
        {
            return isCountBehind || answer.Acknowledged > member.Runner.Status.Last.Index.Value;
        }

        return isCountBehind && starts > 0;
    }

    /// <summary>
    /// Returns the addresses of the peers to query, by node id. These are the nodes that store standby copies of this node's
    /// instance data and, optionally, all Raft members.
    /// </summary>
    private Dictionary<string, string> PeersToQuery(ClusterState state, bool withMembers)
    {
        var keepers = state
            .Running.Assignments.On(_self)
            .SelectMany(assignment => new[] { assignment.Standby, assignment.History.PreviousStandby })
            .Concat(
                state.Running.OrphanedHomes.Values.Where(orphaned => orphaned.Node == _self).Select(orphaned => orphaned.Standby)
            )
            .OfType<NodeId>()
            .Select(standbyNode => state.Nodes.Find(standbyNode))
            .Where(node => node is { IsRemoved: false } && (withMembers || !node.IsUnresponsive))
            .Select(node => (Node: node!.Id.Value, node.Address));
        var members = session.Configuration.All.Where(_ => withMembers).Select(member => (member.Node, member.Address));
        return keepers
            .Concat(members)
            .Where(peer => peer.Node != session.NodeId && peer.Address.Length > 0)
            .DistinctBy(peer => peer.Node)
            .ToDictionary(peer => peer.Node, peer => peer.Address);
    }

    private static Dictionary<InstanceId, long> StandbySnapshotTimes(IEnumerable<StartAnswer?> answers)
    {
        var moments = new Dictionary<InstanceId, long>();
        foreach (var (name, snapshotTimeMs) in answers.OfType<StartAnswer>().SelectMany(answer => answer.Standbys))
        {
            if (InstanceId.TryParse(name, out var instance))
            {
                moments[instance] = Math.Max(snapshotTimeMs, moments.GetValueOrDefault(instance));
            }
        }

        return moments;
    }

    private async Task<StartAnswer?> QueryAsync(string node, string address, CancellationToken cancel)
    {
        var own = (session as MemberSession)?.LogIdentity
            ?? InitialNodeData.IdentityOf(session.ClusterId, MemberId.None, session.Epoch);
        var question = PeerProtocol.StartOf(own, session.Context.RunId, host.Address);
        question.Start.WithStandbys = true;
        var answer = await StartCheck.QueryPeerAsync(session.Channels, question, node, address, cancel, AnswerTimeout);
        return answer?.Start;
    }
}
