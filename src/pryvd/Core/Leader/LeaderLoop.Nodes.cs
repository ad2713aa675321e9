using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Leader;

/// <summary>Handles node health changes, reported instance statuses and planned stops.</summary>
public sealed partial class LeaderLoop
{
    /// <summary>Maximum number of node state changes that are proposed but not yet answered.</summary>
    private const int MaxPendingVerdicts = 256;

    /// <summary>
    /// Maximum number of instance statuses in one Raft command. Each takes at most about 2 KB, so the command stays well below
    /// its size limit.
    /// </summary>
    private const int MaxStatusesPerCommand = 1_000;

    private readonly Dictionary<long, NodeId> _verdicts = [];
    private readonly PendingStatuses _pendingStatuses = new();
    private long? _statusProposal;
    private readonly Dictionary<NodeId, (TimeSpan Since, long Applied)> _graces = [];
    private readonly Dictionary<long, NodeId> _graceProposals = [];
    private readonly Dictionary<NodeId, TimeSpan> _graceEndedAt = [];
    private (int Ms, TimeSpan Since)? _previousDeadTimeout;
    private long? _settleProposal;
    private Evacuation _evacuation = new();
    private (TimeSpan QuorumAge, MemberId Predecessor) _election;

    /// <summary>A leader never declares its own node dead, so it hands over to one that can.</summary>
    private void Evacuate()
    {
        var before = _evacuation.Node;
        _evacuation.Update(_state, _now);
        if (_evacuation.Node != before && _evacuation.Node is { } id && _state.Nodes.Find(id) is { } node)
        {
            Log(warning: true, $"node {node.Name} counts as dead until its projects have failed over: {EvacuationCause(node)}");
        }

        if (_evacuation.Node == self && _now - _handedOverAt >= HandOverInterval)
        {
            _handedOverAt = _now;
            _effects.Add(new LeaderEffect.HandOver());
        }
    }

    private static string EvacuationCause(Node node) => MachineFaults.Find(node)?.Detail ?? "an operator has forced a failover";

    private bool IsEvacuated(NodeId node) => node == _evacuation.Node && node != self;

    private void JudgeNodes()
    {
        var judgement = FailureDetector.Evaluate(
            _state,
            _view,
            self,
            Timing,
            _applied.Value,
            _now,
            RollJob.FindNodeInMaintenance(_state)
        );
        if (judgement.Paused != _paused && judgement.Paused is null != _paused is null)
        {
            Log(warning: true, $"{(judgement.Paused is null ? "node failure detection has resumed" : judgement.Paused)}");
        }

        (_paused, Silent) = (judgement.Paused, judgement.Silent);
        foreach (
            var verdict in judgement
                .Verdicts.Where(verdict => !_verdicts.ContainsValue(verdict.Node.Id))
                .Take(MaxPendingVerdicts - _verdicts.Count)
        )
        {
            var cause = IsEvacuated(verdict.Node.Id) ? EvacuationCause(verdict.Node) : verdict.Cause;
            var proposal = Propose(cause, envelope => envelope.ChangeNodeState = new ChangeNodeState
                {
                    Node = verdict.Node.Id.Value,
                    From = verdict.Node.State.Word(),
                    To = verdict.To.Word(),
                    MayHaveShutDown = MayHaveShutDown(verdict),
                });
            _verdicts.Add(proposal, verdict.Node.Id);
        }
    }

    /// <summary>Records whether the nodes in maintenance report, so that their instances are not shown as running.</summary>
    private void MarkSilentNodes()
    {
        bool HasChanged(Node node) =>
            node.IsSilent
                ? _view.Find(node.Id) is not null && _view.SilenceOf(node.Id, _now) < Timing.Suspect
                : _view.SilenceOf(node.Id, _now) >= Timing.Dead;
        if (
            _verdicts.Count == 0
            && _state.Nodes.Active.FirstOrDefault(node => node.State == NodeState.Maintenance && HasChanged(node)) is { } changed
        )
        {
            var (state, isSilent) = (changed.State.Word(), !changed.IsSilent);
            var command = new ChangeNodeState
            {
                Node = changed.Id.Value,
                From = state,
                To = state,
                Silent = isSilent,
            };
            _verdicts.Add(
                Propose(isSilent ? "it does not report" : "it reports again", envelope => envelope.ChangeNodeState = command),
                changed.Id
            );
        }
    }

    /// <summary>Silence shows a failure only if a leader would have received the announcement of a shutdown.</summary>
    private bool MayHaveShutDown(StateVerdict verdict)
    {
        if (verdict.To is not (NodeState.Unreachable or NodeState.Dead))
        {
            return false;
        }

        if (_view.Find(verdict.Node.Id) is { } reported)
        {
            return reported.MachineEnds;
        }

        // An earlier leader with this much time would have marked a node that was missing when the quorum returned.
        var wasPresent =
            _election.QuorumAge >= 2 * Timing.Dead
            || (!_election.Predecessor.IsNone && _election.Predecessor == verdict.Node.Member);
        return !wasPresent && !verdict.Node.IsUnresponsive;
    }

    /// <summary>
    /// Starts the report timeout for newly monitored nodes, so that they get the full timeout for their first report.
    /// </summary>
    private void AwaitReports() => _view = _view.Await(FailureDetector.Watched(_state).Select(node => node.Id), _now);

    /// <summary>
    /// Proposes a command that records the instance statuses which nodes have reported. Only one such command is in flight, and
    /// statuses that arrive meanwhile go into the next one. Many simultaneous changes therefore need few commands, and a single
    /// change is not delayed.
    /// </summary>
    private void ProposeStatuses()
    {
        if (_statusProposal is null && _pendingStatuses.Take(MaxStatusesPerCommand) is { } news)
        {
            _statusProposal = Propose("report", envelope => envelope.RecordStatuses = news);
        }
    }

    private void OnStatusProposalAnswered(long proposal)
    {
        if (_statusProposal == proposal)
        {
            _statusProposal = null;
            ProposeStatuses();
        }
    }

    /// <summary>
    /// Starts tracking the grace periods that nodes were given for planned daemon stops, including those that a previous leader
    /// granted.
    /// </summary>
    private void TrackGraces()
    {
        foreach (var node in _state.Running.Graces.Keys)
        {
            _graces.TryAdd(node, (_now, _applied.Value));
        }

        foreach (var node in _graces.Keys.Where(node => !_state.Running.Graces.ContainsKey(node)).ToList())
        {
            _graces.Remove(node);
            _graceEndedAt[node] = _now;
        }
    }

    /// <summary>
    /// For an instance on an unresponsive node, returns how long ago its lease expired. The result is a lower bound, and is zero
    /// if the lease may still be valid.
    /// </summary>
    private TimeSpan FencedFor(Assignment assignment)
    {
        var node = assignment.Node;
        var sinceExpiry = _view.SilenceOf(node, _now) - HealthTiming.WaitFor(MaxLeaseOf(assignment.Instance));
        if (sinceExpiry <= TimeSpan.Zero || _graces.ContainsKey(node) || _state.Running.PromiseGroups.ContainsKey(node))
        {
            return TimeSpan.Zero;
        }

        if (_promisesEndedAt.TryGetValue(node, out var promisedUntil) && _now - promisedUntil < sinceExpiry)
        {
            sinceExpiry = _now - promisedUntil;
        }

        // A planned daemon stop extends the node's leases by a grace period. Count only the time since that period ended.
        return _graceEndedAt.TryGetValue(node, out var endedAt) && _now - endedAt < sinceExpiry ? _now - endedAt : sinceExpiry;
    }

    /// <summary>
    /// Whether the node was granted extra time for a planned daemon stop. False once that grant is being revoked, because it must
    /// not extend any more leases.
    /// </summary>
    private bool HasGrace(NodeId node) => _state.Running.Graces.ContainsKey(node) && !_graceProposals.ContainsValue(node);

    /// <summary>
    /// Proposes extra time for each node that has announced a planned daemon stop and still awaits the reply. The proposal is
    /// repeated, because the time granted for an earlier stop may just have been revoked.
    /// </summary>
    private void RequestGraces()
    {
        foreach (var waiting in _waiting.Values.Where(waiting => waiting.Report.Stopping))
        {
            RequestGrace(waiting.Report.Node);
        }
    }

    private void RequestGrace(NodeId node)
    {
        if (!_state.Running.Graces.ContainsKey(node) && !_graceProposals.ContainsValue(node))
        {
            _graceProposals.Add(ProposeGrace(node, HealthTiming.Grace, "planned stop"), node);
        }
    }

    /// <summary>
    /// Stops extending a node's leases for a planned daemon stop. This happens once all extended leases have certainly expired,
    /// or the daemon is back.
    /// </summary>
    private void EndGraces()
    {
        foreach (var (node, (since, applied)) in _graces)
        {
            var grace = TimeSpan.FromMilliseconds(_state.Running.Graces.GetValueOrDefault(node));
            var isOver = _freshAsOf >= since + HealthTiming.WaitFor(Timing.MaxLease + grace) || IsBackFromStop(node, applied);
            if (isOver && HasGrace(node) && !HasPendingStop(node))
            {
                _graceProposals.Add(ProposeGrace(node, TimeSpan.Zero, "the planned stop has ended"), node);
            }
        }
    }

    /// <summary>
    /// Records when this leader learned that the timeout for declaring a node dead was lowered. To be safe, the leader assumes
    /// that leases were granted with the old, longer timeout until that time.
    /// </summary>
    private void TrackPreviousDeadTimeout()
    {
        var previous = _state.Cluster?.PreviousDeadTimeoutMs ?? 0;
        if (previous != (_previousDeadTimeout?.Ms ?? 0))
        {
            _previousDeadTimeout = previous == 0 ? null : (previous, _now);
        }
    }

    /// <summary>
    /// After the timeout for declaring a node dead was lowered, forgets the old value once all leases based on it have expired.
    /// By then every node has had several report intervals to learn the new value.
    /// </summary>
    private void SettleDeadTimeout()
    {
        if (
            _previousDeadTimeout is { } previous
            && _settleProposal is null
            && _freshAsOf >= previous.Since + HealthTiming.WaitFor(Timing.MaxLease)
        )
        {
            _settleProposal = Propose("the previous dead-node timeout no longer applies", envelope =>
                envelope.SettleDeadTimeout = new SettleDeadTimeout { FormerMs = previous.Ms }
            );
        }
    }

    /// <summary>
    /// Returns true if the node has announced a planned stop and has no reply yet. The reply will extend its leases by the grace
    /// period.
    /// </summary>
    private bool HasPendingStop(NodeId node) =>
        _waiting.GetValueOrDefault(node) is { Report.Stopping: true }
        || _inRound.GetValueOrDefault(node) is { Report.Stopping: true };

    /// <summary>
    /// Whether a daemon is back from a planned stop, so that its leases no longer need to be extended. Three things must be true.
    /// The node has applied the log entry that extended the leases. It has requested a lease for every instance that needs one.
    /// No lease lasts longer than usual any more.
    /// </summary>
    private bool IsBackFromStop(NodeId node, long applied) =>
        _view.Find(node) is { Stopping: false } view
        && view.Applied >= applied
        && view.Claims.All(claim => claim.Remaining <= MaxLeaseOf(claim.Instance))
        && _state
            .Running.Assignments.On(node)
            .All(assignment =>
                !assignment.IsLeased
                || !assignment.Wanted
                || assignment.Changed.Value > view.Applied
                || view.Claimed.Contains(assignment.Instance)
            );

    /// <summary>Returns the longest lease that the instance can have, apart from a planned stop.</summary>
    private TimeSpan MaxLeaseOf(InstanceId instance)
    {
        var longTtl = _state.Running.Assignments.Find(instance)?.LongLease.MaxTtl ?? TimeSpan.Zero;
        return longTtl > Timing.MaxLease ? longTtl : Timing.MaxLease;
    }

    private long ProposeGrace(NodeId node, TimeSpan grace, string cause) =>
        Propose(cause, envelope =>
            envelope.SetGrace = new SetGrace { NodeId = node.Value, GraceMs = (long)grace.TotalMilliseconds }
        );
}
