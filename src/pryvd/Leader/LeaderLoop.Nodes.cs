using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>Handles node health changes, reported instance statuses and planned stops.</summary>
public sealed partial class LeaderLoop
{
    /// <summary>Maximum number of node state changes that are proposed but not yet answered.</summary>
    private const int MaxPendingVerdicts = 256;

    /// <summary>
    /// Limits the size of a command. Each status is at most about 2 KB, so a command stays well below its size limit.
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

    private void JudgeNodes()
    {
        var judgement = FailureDetector.Evaluate(_state, _view, self, Timing, _applied.Value, _now);
        if (judgement.Paused != _paused && judgement.Paused is null != _paused is null)
        {
            Log(warning: true, $"{(judgement.Paused is null ? "node failure detection has resumed" : judgement.Paused)}");
        }

        _paused = judgement.Paused;
        foreach (
            var verdict in judgement
                .Verdicts.Where(verdict => !_verdicts.ContainsValue(verdict.Node.Id))
                .Take(MaxPendingVerdicts - _verdicts.Count)
        )
        {
            var proposal = Propose(verdict.Cause, envelope => envelope.ChangeNodeState = new ChangeNodeState
                {
                    Node = verdict.Node.Id.Value,
                    From = verdict.Node.State.Word(),
                    To = verdict.To.Word(),
                });
            _verdicts.Add(proposal, verdict.Node.Id);
        }
    }

    /// <summary>
    /// Starts the report timeout for nodes that were just added to monitoring, so that they get the full timeout for their first
    /// report.
    /// </summary>
    private void AwaitReports() => _view = _view.Await(FailureDetector.Watched(_state).Select(node => node.Id), _now);

    /// <summary>
    /// Proposes the pending statuses of all nodes, one command at a time. Statuses that arrive meanwhile go into the next
    /// command. Many simultaneous changes therefore cost few commands, and a single change is not delayed.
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

    /// <summary>Starts tracking every grace period in the state, including those that a previous leader granted.</summary>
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

    /// <summary>Returns how long ago the last lease of a silent node expired at the latest, or zero if it may be valid.</summary>
    private TimeSpan FencedFor(NodeId node)
    {
        var sinceExpiry = _view.SilenceOf(node, _now) - HealthTiming.WaitFor(Timing.MaxLease);
        if (sinceExpiry <= TimeSpan.Zero || _graces.ContainsKey(node))
        {
            return TimeSpan.Zero;
        }

        // The grace period of a planned stop extends the leases.
        return _graceEndedAt.TryGetValue(node, out var endedAt) && _now - endedAt < sinceExpiry ? _now - endedAt : sinceExpiry;
    }

    /// <summary>
    /// Whether the node has an active grace period. A grace period that is being revoked does not count, because it must not
    /// extend any more leases.
    /// </summary>
    private bool HasGrace(NodeId node) => _state.Running.Graces.ContainsKey(node) && !_graceProposals.ContainsValue(node);

    /// <summary>
    /// Requests a grace period for each node that has announced a planned stop and awaits the reply. The request is repeated,
    /// because a grace period from an earlier stop may just have been revoked.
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

    /// <summary>Revokes a grace period once all leases that it extended have certainly expired.</summary>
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
    /// Records when this leader learned that the dead timeout was lowered. Leases granted under the previous, longer timeout are
    /// assumed to start at this time.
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
    /// Clears the previous value of the dead-node timeout once all leases based on it have expired. By then every node has had
    /// several report intervals to learn the new value.
    /// </summary>
    private void SettleDeadTimeout()
    {
        if (
            _previousDeadTimeout is { } previous
            && _settleProposal is null
            && _freshAsOf >= previous.Since + HealthTiming.WaitFor(Timing.MaxLease)
        )
        {
            _settleProposal = Propose("the previous timeout for marking the node as dead no longer applies", envelope =>
                envelope.SettleDeadTimeout = new SettleDeadTimeout { FormerMs = previous.Ms }
            );
        }
    }

    /// <summary>
    /// Returns true if the node's report of a planned stop still awaits a reply. That reply will extend the node's leases by the
    /// grace period.
    /// </summary>
    private bool HasPendingStop(NodeId node) =>
        _waiting.GetValueOrDefault(node) is { Report.Stopping: true }
        || _inRound.GetValueOrDefault(node) is { Report.Stopping: true };

    /// <summary>
    /// Returns true if the node has restarted after a planned stop and no longer needs its grace period. This has three
    /// conditions. The node has applied the log entry that granted the grace period. Its report claims all its leased instances.
    /// None of its leases is still extended.
    /// </summary>
    private bool IsBackFromStop(NodeId node, long applied) =>
        _view.Find(node) is { Stopping: false, LeaseRemaining: { } remainingLease } view
        && view.Applied >= applied
        && remainingLease <= Timing.MaxLease
        && _state
            .Running.Assignments.On(node)
            .All(assignment =>
                !assignment.IsLeased
                || !assignment.Wanted
                || assignment.Changed.Value > view.Applied
                || view.Claimed.Contains(assignment.Instance)
            );

    private long ProposeGrace(NodeId node, TimeSpan grace, string cause) =>
        Propose(cause, envelope =>
            envelope.SetGrace = new SetGrace { NodeId = node.Value, GraceMs = (long)grace.TotalMilliseconds }
        );
}
