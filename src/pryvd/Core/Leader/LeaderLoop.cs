using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Consensus.Core;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>
/// The leader's logic for components and nodes. It reads node reports, and decides on node states, leases and instance placement.
/// It is single-threaded and has no I/O or clock, so the simulator can run it unchanged.
/// </summary>
/// <param name="self">The local node.</param>
public sealed partial class LeaderLoop(NodeId self)
{
    /// <summary>
    /// Maximum number of planner decisions in one command. A plan with more decisions is split into several independent commands,
    /// which are proposed together.
    /// </summary>
    private const int MaxDecisionsPerCommand = 1_000;

    /// <summary>
    /// Maximum number of Raft commands per planner run. It is enough to place all instances of the largest supported cluster. The
    /// rest waits for the next run.
    /// </summary>
    private const int MaxCommandsPerPlan = 20;

    /// <summary>
    /// Maximum time between planner runs while an instance is waiting for resources, so that the planner notices when they become
    /// free. The same interval applies after an instance loses its data or enters a crash loop, because a failover may be needed.
    /// </summary>
    private static readonly TimeSpan BusyPlanInterval = TimeSpan.FromSeconds(2);

    /// <summary>Maximum time between planner runs while no instance is waiting.</summary>
    private static readonly TimeSpan IdlePlanInterval = TimeSpan.FromSeconds(30);

    /// <summary>How often expired leases are removed, and lease durations are compared with failover delays.</summary>
    private static readonly TimeSpan PruneInterval = TimeSpan.FromSeconds(1);

    private readonly List<LeaderEffect> _effects = [];

    /// <summary>
    /// Instances that a proposed command may remove from their nodes. They get no lease while the command is pending.
    /// </summary>
    private readonly HashSet<InstanceId> _undecided = [];
    private PendingStops _stops = new();
    private BlockageRecorder _blockages = new();
    private ClusterState _state = ClusterState.Empty;
    private LogIndex _applied = LogIndex.Zero;
    private Epoch _epoch;
    private ClusterView _view = ClusterView.Create(TimeSpan.Zero);
    private LeaseTable _leases = LeaseTable.Create(TimeSpan.Zero);
    private ImmutableDictionary<string, VersionRequests[]> _requests = [];
    private TimeSpan _now;
    private TimeSpan _freshAsOf;
    private TimeSpan _plannedAt;

    /// <summary>The cluster time of the latest command, and the local time at which it was applied.</summary>
    private (long Ms, TimeSpan At) _time;
    private long _lastProposal;
    private readonly HashSet<long> _deciding = [];
    private LogIndex? _decidedAt;
    private bool _isOutcomeUnknown;
    private bool _mayStillApply;
    private bool _isDirty;
    private ImmutableSortedDictionary<InstanceId, InstanceStatus> _checkedStatuses = ComponentTables.Empty.Statuses;
    private bool _waits;
    private bool _waitsForTime;

    /// <summary>Cluster time at which the next scheduled component is due to start.</summary>
    private long? _dueMs;
    private TimeSpan _prunedAt;

    /// <summary>When the first of the granted leases expires, as of the last pruning.</summary>
    private TimeSpan? _firstLeaseEnd;
    private long? _longLeaseProposal;
    private string? _paused;
    private string _lastPlanErrors = "";

    /// <summary>
    /// Looks up the instance that stores a user's data, by component and user key. Users are not in the in-memory state, because
    /// there may be a million of them.
    /// </summary>
    public Func<string, string, InstanceId?> HomeOf { get; init; } = (_, _) => null;

    public bool Leads { get; private set; }

    /// <summary>The current input of the planner, or null if this node is not the leader.</summary>
    public PlanInput? Input =>
        Leads
            ? new()
            {
                State = _state,
                View = _view,
                Leases = _leases,
                Now = _now,
                FreshAsOf = _freshAsOf,
                TimeMs = TimeMs,
                Requests = _requests,
                Stopping = _stops.All,
                Leader = self,
            }
            : null;

    /// <summary>The reason why node failure detection is paused, or null if it is running.</summary>
    public string? Paused => _paused;

    /// <summary>The nodes that would be declared dead if failure detection were not paused.</summary>
    public IReadOnlyList<NodeId> Silent { get; private set; } = [];

    /// <summary>Number of plans computed so far.</summary>
    public long Plans { get; private set; }

    /// <summary>
    /// Current cluster time: the time of the latest command plus the monotonic time since. The wall clock is not used, because it
    /// may be wrong.
    /// </summary>
    private long TimeMs => _time.Ms + (long)(_now - _time.At).TotalMilliseconds;

    private HealthTiming Timing => HealthTiming.From(_state);

    /// <summary>Processes one event and returns the effects to carry out.</summary>
    /// <param name="loopEvent">The event to process.</param>
    /// <param name="now">Monotonic time, never less than in the previous call.</param>
    public IReadOnlyList<LeaderEffect> Step(LeaderEvent loopEvent, TimeSpan now)
    {
        _effects.Clear();
        DetectStall(now);
        Dispatch(loopEvent);
        if (Leads)
        {
            MaintainPromiseGroups();
        }

        if (Leads && loopEvent is LeaderEvent.Reported or LeaderEvent.Answered)
        {
            // Advance the jobs immediately. A job may have paused an instance, which stays paused until the job takes its next
            // step.
            DriveJobs();
        }

        return [.. _effects];
    }

    private void Dispatch(LeaderEvent loopEvent)
    {
        switch (loopEvent)
        {
            case LeaderEvent.LeadershipGained led:
                OnLeadershipGained(led);
                break;
            case LeaderEvent.LeadershipLost:
                OnLeadershipLost();
                break;
            case LeaderEvent.Reported reported:
                OnReported(reported);
                break;
            case LeaderEvent.StopRequested requested:
                OnStopRequested(requested);
                break;
            case var _ when !Leads:
                break;
            case LeaderEvent.Changed changed:
                OnChanged(changed.State, changed.Applied);
                break;
            case LeaderEvent.Confirmed confirmed:
                OnConfirmed(confirmed);
                break;
            case LeaderEvent.Answered answered:
                OnAnswered(answered);
                break;
            case LeaderEvent.RequestsCounted counted:
                _requests = counted.Requests;
                break;
            default:
                OnTick();
                break;
        }
    }

    /// <summary>
    /// Detects that the leader process was stalled. The stalled time does not count toward any node's timeout, because the leader
    /// could not receive reports.
    /// </summary>
    private void DetectStall(TimeSpan now)
    {
        if (Leads && now - _now >= Timing.Suspect)
        {
            Log(
                warning: true,
                $"this leader was stalled for {(now - _now).TotalSeconds:F1} s; this time is excluded from all timeouts"
            );
            _view = _view.ExcludePause(now - _now);
        }

        _now = now;
    }

    private void OnLeadershipGained(LeaderEvent.LeadershipGained led)
    {
        (Leads, _state, _applied, _epoch) = (true, led.State, led.Applied, led.Epoch);
        (_view, _leases) = (ClusterView.Create(_now), LeaseTable.Create(_now).Inherit(_state, _applied.Value));
        (_longLeaseProposal, _firstLeaseEnd) = (null, null);
        ResetPromiseGroups();
        (_evacuation, _stops, _blockages) = (new Evacuation(), new PendingStops(), new BlockageRecorder());
        _stability = new NodeStability();
        _election = (led.QuorumAge, led.Predecessor);
        (_freshAsOf, _plannedAt, _prunedAt, _isDirty, _waits, _paused) = (_now, _now, _now, true, true, null);
        (_decidedAt, _isOutcomeUnknown, _mayStillApply, _time) = (null, false, false, (led.TimeMs, _now));
        _deciding.Clear();
        _undecided.Clear();
        ResetPendingWork("this node has just become the leader");
        (_previousDeadTimeout, _settleProposal, _handOvers) = (null, null, 0);
        TrackGraces();
        TrackPreviousDeadTimeout();
        AwaitReports();
    }

    private void OnLeadershipLost()
    {
        (Leads, Silent, _requests) = (false, [], []);
        ResetPendingWork("this node is no longer the leader");
    }

    private void OnChanged(ClusterState state, LogIndex applied)
    {
        if (applied < _applied)
        {
            return;
        }

        _isDirty |= AffectsPlan(_state, state);
        var areNodesNew = !ReferenceEquals(_state.Nodes, state.Nodes);
        _arePromiseGroupsDue |= areNodesNew || !ReferenceEquals(_state.Running.PromiseGroups, state.Running.PromiseGroups);
        (_state, _applied, _time) = (state, applied, state.TimeMs == _state.TimeMs ? _time : (state.TimeMs, _now));
        TrackGraces();
        TrackPreviousDeadTimeout();
        if (areNodesNew)
        {
            AwaitReports();
        }

        _isDirty |= _stops.Forget(_applied);
        SettleDecide();
    }

    /// <summary>
    /// Whether a state change requires planning again. A change to nodes, settings or assignments always does. A change to
    /// instance statuses does only if the last plan was waiting for something.
    /// </summary>
    private bool AffectsPlan(ClusterState before, ClusterState now) =>
        !ReferenceEquals(before.Nodes, now.Nodes)
        || !ReferenceEquals(before.Settings, now.Settings)
        || (!ReferenceEquals(before.Running, now.Running) && (_waits || !before.Running.HasSameDesiredState(now.Running)));

    /// <summary>
    /// Returns true if an instance has lost its data or entered a crash loop since the last plan, so that a failover may be
    /// needed.
    /// </summary>
    private bool HasNewFailure()
    {
        var now = _state.Running.Statuses;
        if (
            !ReferenceEquals(_checkedStatuses, now)
            && now.Values.Any(status =>
                status.State is InstanceState.DataLost or InstanceState.CrashLoop
                && _checkedStatuses.GetValueOrDefault(status.Instance)?.State != status.State
            )
        )
        {
            return true;
        }

        _checkedStatuses = now;
        return false;
    }

    private void OnTick()
    {
        TryDo("evacuating a faulty node", Evacuate);
        JudgeNodes();
        MarkSilentNodes();
        EndGraces();
        RequestGraces();
        SettleDeadTimeout();
        ProposeStatuses();
        MaintainLeases();
        DriveJobs();
        if (
            MayDecide()
            && (
                _isDirty
                || _waitsForTime
                || TimeMs >= _dueMs
                || _now - _plannedAt >= (_waits || HasNewFailure() ? BusyPlanInterval : IdlePlanInterval)
            )
        )
        {
            Decide();
        }

        // A lease counts as expired only after a confirmation that began after its end.
        StartRound(isNeeded: _waitsForTime || _jobWaitsForLease || _now >= _firstLeaseEnd || _previousDeadTimeout is not null);
    }

    /// <summary>
    /// Whether a new plan may be computed. Planning waits for pending node state changes, so that nodes that failed together are
    /// handled in one plan.
    /// </summary>
    private bool MayDecide() => _decidedAt is null && _deciding.Count == 0 && _verdicts.Count == 0 && HaveAllNodesReported();

    private void MaintainLeases()
    {
        _arePromiseGroupsDue |= _hasEndedPromiseGroup;
        if (_now - _prunedAt < PruneInterval)
        {
            return;
        }

        _leases = _leases.Prune(_freshAsOf).End([.. LongLeasePlanner.FindEnded(Input!)]);
        (_prunedAt, _arePromiseGroupsDue) = (_now, true);
        _firstLeaseEnd = _leases.FindFirstEnd();
        if (_longLeaseProposal is null && LongLeasePlanner.Plan(Input!) is { } command)
        {
            _longLeaseProposal = Propose("leases follow the earliest possible failover", envelope =>
                envelope.SetLongLeases = command
            );
        }
    }

    /// <summary>
    /// Whether all nodes have reported to this leader, or two report intervals have passed. Planning earlier would place all
    /// instances on the first node to report. The leader also waits for nodes that are marked dead, because after a site-wide
    /// shutdown many such nodes are just booting.
    /// </summary>
    private bool HaveAllNodesReported() =>
        _now - _leases.LedSince >= 2 * Timing.ReportInterval
        || FailureDetector.Watched(_state).All(node => _view.Find(node.Id) is not null);

    private void Decide()
    {
        var input = Input!;
        (_isDirty, _checkedStatuses, _plannedAt, _waits, _waitsForTime, _dueMs) = (
            false,
            _state.Running.Statuses,
            _now,
            true,
            false,
            null
        );
        Plan? result = null;
        TryDo("planning the placement of instances", () => result = Planner.Plan(input));
        if (result is not { } plan)
        {
            return;
        }

        Plans++;
        (_waits, _waitsForTime, _dueMs) = (
            plan.IsWatching || plan.Waits.Any(wait => wait.Bucket is not (Bucket.WaitForHome or Bucket.Lost)),
            plan.ByTime,
            plan.DueMs
        );
        TryDo("recording the waits that need an operator", () => ProposeSteps(_blockages.Observe(input, plan)));
        _waits |= _blockages.IsPending;
        if (plan.IsEmpty)
        {
            return;
        }

        if (IsInvalidPlan(input, plan))
        {
            _waits = true;
            return;
        }

        foreach (
            var decisions in DecisionMessages
                .SupportedBy(input.State, plan.Decisions)
                .Chunk(MaxDecisionsPerCommand)
                .Take(MaxCommandsPerPlan)
        )
        {
            _undecided.UnionWith(
                decisions
                    .Where(decision => decision.Action is DecisionAction.Place or DecisionAction.Remove)
                    .Select(decision => decision.Instance)
            );
            _undecided.UnionWith(
                decisions
                    .Where(decision => decision.Action == DecisionAction.Promote)
                    .Select(decision => decision.Primary?.Instance)
                    .OfType<InstanceId>()
            );
            _deciding.Add(
                Propose("plan", envelope =>
                    envelope.Decide = new Decide { Decisions = { decisions.Select(DecisionMessages.ToProto) } }
                )
            );
            _stops.Add(_lastProposal, decisions.Where(Interrupts).Select(decision => decision.Instance));
        }

        ProposeSteps([.. plan.Steps.Select(DecisionMessages.ToProto)]);
    }

    private static bool Interrupts(Planning.Decision decision) =>
        decision.Action is DecisionAction.Stop or DecisionAction.Update or DecisionAction.Restart or DecisionAction.Place;

    private void ProposeSteps(List<Pryv.Internal.V1.UpdateStep> steps)
    {
        if (steps.Count > 0)
        {
            _deciding.Add(
                Propose("update", envelope => envelope.Decide = new Decide { Steps = { steps.Take(MaxDecisionsPerCommand) } })
            );
        }
    }

    /// <summary>
    /// Runs an action and reports any exception as an internal error instead of crashing. Otherwise bad user input could crash
    /// this leader, and then every node that becomes leader after it.
    /// </summary>
    private void TryDo(string work, Action action)
    {
        try
        {
            action();
        }
        catch (Exception failure) when (failure is not InvariantException)
        {
            _effects.Add(new LeaderEffect.Fault(work, failure));
        }
    }

    private bool IsInvalidPlan(PlanInput input, Plan plan)
    {
        var errors = PlanValidator.Validate(input, plan);
        var text = string.Join("; ", errors.Take(10));
        if (text.Length > 0 && text != _lastPlanErrors)
        {
            Log(warning: true, $"a plan failed validation and was discarded; this is a bug in the planner: {text}");
        }

        _lastPlanErrors = text;
        return errors.Count > 0;
    }

    private void OnAnswered(LeaderEvent.Answered answered)
    {
        var index = answered.Outcome == ProposalOutcome.Applied ? answered.Index : LogIndex.Zero;
        _stops.OnAnswered(answered.Proposal, index);
        _isDirty |= _stops.Forget(_applied);
        if (_deciding.Remove(answered.Proposal))
        {
            _decidedAt = _decidedAt is { } last && last > index ? last : index;
            _isOutcomeUnknown |= answered.Outcome == ProposalOutcome.Unknown;
            SettleDecide();
        }

        _verdicts.Remove(answered.Proposal);
        _steps.Remove(answered.Proposal);
        OnStatusProposalAnswered(answered.Proposal);
        _graceProposals.Remove(answered.Proposal);
        _settleProposal = _settleProposal == answered.Proposal ? null : _settleProposal;
        _longLeaseProposal = _longLeaseProposal == answered.Proposal ? null : _longLeaseProposal;
        _promiseProposal = _promiseProposal == answered.Proposal ? null : _promiseProposal;
        if (answered.Message.Length > 0)
        {
            Log(warning: false, $"a proposal was rejected: {answered.Message}");
        }
    }

    /// <summary>
    /// Forgets the planner's proposals once they are applied to the cluster state. If a proposal's outcome is unknown, it may
    /// still be applied, so its instances get no leases until a later proposal is applied.
    /// </summary>
    private void SettleDecide()
    {
        if (_decidedAt is not { } index || _applied < index || _deciding.Count > 0)
        {
            return;
        }

        _mayStillApply = _isOutcomeUnknown || (_mayStillApply && index == LogIndex.Zero);
        (_decidedAt, _isDirty, _isOutcomeUnknown) = (null, true, false);
        if (!_mayStillApply)
        {
            _undecided.Clear();
        }
    }

    private long Propose(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = new CommandEnvelope { Cause = cause };
        fill(envelope);
        _effects.Add(new LeaderEffect.Propose(++_lastProposal, envelope));
        return _lastProposal;
    }

    private void Log(bool warning, FormattableString message) =>
        _effects.Add(new LeaderEffect.Log(warning, FormattableString.Invariant(message)));
}
