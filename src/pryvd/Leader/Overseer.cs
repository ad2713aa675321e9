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
/// The leader's logic for components and nodes. It takes reports and produces health verdicts, leases, plans, proposals and
/// replies. It is single-threaded and has no I/O or clock, so the simulator can run it unchanged.
/// </summary>
/// <param name="self">The local node.</param>
public sealed partial class Overseer(NodeId self)
{
    /// <summary>A plan with more decisions is split into several independent commands, which are proposed together.</summary>
    private const int MostDecisions = 1_000;

    /// <summary>
    /// Enough commands to place the maximum number of instances of a cluster. The rest of a larger plan is left to the next plan.
    /// </summary>
    private const int MostCommands = 20;

    /// <summary>
    /// Maximum time between plans while something is waiting, even if nothing seems to have changed, so that the free resources
    /// of nodes are checked again. It also applies after an instance loses its data or enters a crash loop, because another copy
    /// may take over.
    /// </summary>
    private static readonly TimeSpan PlanAtLeast = TimeSpan.FromSeconds(2);

    /// <summary>Maximum time between plans while nothing is waiting.</summary>
    private static readonly TimeSpan PlanCalmly = TimeSpan.FromSeconds(30);

    /// <summary>How often expired leases are removed from the lease table.</summary>
    private static readonly TimeSpan PruneEach = TimeSpan.FromSeconds(1);

    private readonly List<OverseerEffect> _effects = [];

    /// <summary>Instances that a pending decision may take from their nodes. No lease is granted for them.</summary>
    private readonly HashSet<InstanceId> _undecided = [];
    private ClusterState _state = ClusterState.Empty;
    private LogIndex _applied = LogIndex.Zero;
    private Epoch _epoch;
    private ClusterView _view = ClusterView.Begin(TimeSpan.Zero);
    private LeaseBook _leases = LeaseBook.Begin(TimeSpan.Zero);
    private TimeSpan _now;
    private TimeSpan _freshAsOf;
    private TimeSpan _plannedAt;

    /// <summary>The cluster time of the latest command, and the local time at which it was applied.</summary>
    private (long Ms, TimeSpan At) _time;
    private long _lastProposal;
    private readonly HashSet<long> _deciding = [];
    private LogIndex? _decidedAt;
    private bool _isUnknown;
    private bool _mayStillApply;
    private bool _isDirty;
    private ImmutableSortedDictionary<InstanceId, InstanceStatus> _judged = ComponentTables.Empty.Statuses;
    private bool _waits;
    private bool _waitsForTime;

    /// <summary>Cluster time at which the next scheduled run is due.</summary>
    private long? _dueMs;
    private TimeSpan _prunedAt;
    private string? _paused;
    private string _nonsense = "";

    /// <summary>
    /// Looks up the instance of a user by component and key. There may be a million users, so they are not in the in-memory
    /// state.
    /// </summary>
    public Func<string, string, InstanceId?> HomeOf { get; init; } = (_, _) => null;

    public bool Leads { get; private set; }

    /// <summary>The current input of the planner, or null if this node is not the leader.</summary>
    public PlanInput? Input => Leads ? new() { State = _state, View = _view, Leases = _leases, Now = _now, FreshAsOf = _freshAsOf, TimeMs = TimeMs } : null;

    /// <summary>The reason why node failure detection is paused, or null if it is running.</summary>
    public string? Paused => _paused;

    /// <summary>Number of plans computed so far.</summary>
    public long Plans { get; private set; }

    /// <summary>
    /// Current cluster time: the time of the latest command plus the monotonic time since. The wall clock is not used, because it
    /// may be wrong.
    /// </summary>
    private long TimeMs => _time.Ms + (long)(_now - _time.At).TotalMilliseconds;

    private HealthTiming Timing => HealthTiming.Of(_state);

    /// <summary>Processes one event and returns the effects to carry out.</summary>
    /// <param name="happened">The event to process.</param>
    /// <param name="now">Monotonic time, never less than in the previous call.</param>
    public IReadOnlyList<OverseerEffect> Step(OverseerEvent happened, TimeSpan now)
    {
        _effects.Clear();
        NoticeAbsence(now);
        Take(happened);
        if (Leads && happened is OverseerEvent.Reported or OverseerEvent.Answered)
        {
            // Advance jobs now, because an instance may be paused until its job continues.
            DriveJobs();
        }

        return [.. _effects];
    }

    private void Take(OverseerEvent happened)
    {
        switch (happened)
        {
            case OverseerEvent.Led led: Begin(led); break;
            case OverseerEvent.Lost: End(); break;
            case OverseerEvent.Reported reported: OnReported(reported); break;
            case var _ when !Leads: break;
            case OverseerEvent.Changed changed: OnChanged(changed.State, changed.Applied); break;
            case OverseerEvent.Confirmed confirmed: OnConfirmed(confirmed); break;
            case OverseerEvent.Answered answered: OnAnswered(answered); break;
            default: OnTick(); break;
        }
    }

    /// <summary>A stalled leader could not receive reports, so the stall does not count toward any node's timeout (H6).</summary>
    private void NoticeAbsence(TimeSpan now)
    {
        if (Leads && now - _now >= Timing.Suspect)
        {
            Say(warning: true, $"this leader was stalled for {(now - _now).TotalSeconds:F1} s; that time does not count toward any node's timeout");
            _view = _view.Without(now - _now);
        }

        _now = now;
    }

    private void Begin(OverseerEvent.Led led)
    {
        (Leads, _state, _applied, _epoch) = (true, led.State, led.Applied, led.Epoch);
        (_view, _leases) = (ClusterView.Begin(_now), LeaseBook.Begin(_now));
        (_freshAsOf, _plannedAt, _prunedAt, _isDirty, _waits, _paused) = (_now, _now, _now, true, true, null);
        (_decidedAt, _isUnknown, _mayStillApply, _time) = (null, false, false, (led.TimeMs, _now));
        _deciding.Clear();
        _undecided.Clear();
        ForgetReports("this node has just become the leader");
        (_former, _settling, _handOvers) = (null, null, 0);
        NoteGraces();
        NoteFormer();
        AwaitReports();
    }

    private void End()
    {
        Leads = false;
        ForgetReports("this node is no longer the leader");
    }

    private void OnChanged(ClusterState state, LogIndex applied)
    {
        if (applied < _applied)
        {
            return;
        }

        _isDirty |= IsNewToPlan(_state, state);
        var areNodesNew = !ReferenceEquals(_state.Nodes, state.Nodes);
        (_state, _applied, _time) = (state, applied, state.TimeMs == _state.TimeMs ? _time : (state.TimeMs, _now));
        NoteGraces();
        NoteFormer();
        if (areNodesNew)
        {
            AwaitReports();
        }

        SettleDecide();
    }

    /// <summary>
    /// A change of instance statuses triggers a new plan only while something is waiting. Other changes to nodes, settings or
    /// assignments always do.
    /// </summary>
    private bool IsNewToPlan(ClusterState before, ClusterState now) =>
        !ReferenceEquals(before.Nodes, now.Nodes) || !ReferenceEquals(before.Settings, now.Settings)
        || (!ReferenceEquals(before.Running, now.Running) && (_waits || !before.Running.OrdersTheSameAs(now.Running)));

    /// <summary>
    /// Returns true if an instance has lost its data or entered a crash loop since the last plan, so that another copy may have
    /// to take over.
    /// </summary>
    private bool HasNewTrouble()
    {
        var now = _state.Running.Statuses;
        if (!ReferenceEquals(_judged, now) && now.Values.Any(status => status.State is InstanceState.DataLost or InstanceState.CrashLoop && _judged.GetValueOrDefault(status.Instance)?.State != status.State))
        {
            return true;
        }

        _judged = now;
        return false;
    }

    private void OnTick()
    {
        JudgeNodes();
        EndGraces();
        AskForGraces();
        SettleDeadTimeout();
        TellStatuses();
        PruneLeases();
        DriveJobs();
        if (MayDecide() && (_isDirty || _waitsForTime || TimeMs >= _dueMs || _now - _plannedAt >= (_waits || HasNewTrouble() ? PlanAtLeast : PlanCalmly)))
        {
            Decide();
        }

        BeginRound(isNeeded: _waitsForTime || _jobWaitsForLease || _leases.Count > 0 || _former is not null);
    }

    /// <summary>
    /// Planning waits for pending verdicts, so that nodes that became unresponsive together are handled in one plan.
    /// </summary>
    private bool MayDecide() => _decidedAt is null && _deciding.Count == 0 && _verdicts.Count == 0 && HasHeardAll();

    private void PruneLeases()
    {
        if (_now - _prunedAt >= PruneEach)
        {
            (_leases, _prunedAt) = (_leases.Prune(_freshAsOf), _now);
        }
    }

    /// <summary>
    /// A new leader waits for every node's first report, for at most two report intervals. Otherwise the first node to report
    /// would get all instances. Dead nodes are waited for too, because a site that boots after a shutdown has many of them.
    /// </summary>
    private bool HasHeardAll() =>
        _now - _leases.LedSince >= 2 * Timing.ReportInterval || Judge.Watched(_state).All(node => _view.Find(node.Id) is not null);

    private void Decide()
    {
        var input = Input!;
        (_isDirty, _judged, _plannedAt, _waits, _waitsForTime, _dueMs) = (false, _state.Running.Statuses, _now, true, false, null);
        Plan? made = null;
        TryDo("planning where instances run", () => made = Planner.Plan(input));
        if (made is not { } plan)
        {
            return;
        }

        Plans++;
        (_waits, _waitsForTime, _dueMs) = (plan.IsWatching || plan.Waits.Any(wait => wait.Bucket is not (Bucket.WaitForHome or Bucket.Lost)), plan.ByTime, plan.DueMs);
        if (plan.IsSilent)
        {
            return;
        }

        if (IsNonsense(input, plan))
        {
            _waits = true;
            return;
        }

        foreach (var decisions in plan.Decisions.Chunk(MostDecisions).Take(MostCommands))
        {
            _undecided.UnionWith(decisions.Where(decision => decision.Action is DecisionAction.Place or DecisionAction.Remove).Select(decision => decision.Instance));
            _undecided.UnionWith(decisions.Where(decision => decision.Action == DecisionAction.Promote).Select(decision => decision.Primary?.Instance).OfType<InstanceId>());
            _deciding.Add(Propose("plan", envelope => envelope.Decide = new Decide { Decisions = { decisions.Select(Messages.Of) } }));
        }

        if (plan.Steps.Count > 0)
        {
            _deciding.Add(Propose("update", envelope => envelope.Decide = new Decide { Steps = { plan.Steps.Take(MostDecisions).Select(Messages.Of) } }));
        }
    }

    /// <summary>
    /// Runs work that depends on user input and reports any exception as a fault, so that the input cannot crash this leader and
    /// then each of its successors.
    /// </summary>
    private void TryDo(string work, Action action)
    {
        try
        {
            action();
        }
        catch (Exception failure) when (failure is not InvariantException)
        {
            _effects.Add(new OverseerEffect.Fault(work, failure));
        }
    }

    private bool IsNonsense(PlanInput input, Plan plan)
    {
        var problems = PlanCheck.Problems(input, plan);
        var text = string.Join("; ", problems.Take(10));
        if (text.Length > 0 && text != _nonsense)
        {
            Say(warning: true, $"a plan failed validation and was discarded; this is a bug in the planner: {text}");
        }

        _nonsense = text;
        return problems.Count > 0;
    }

    private void OnAnswered(OverseerEvent.Answered answered)
    {
        if (_deciding.Remove(answered.Proposal))
        {
            var index = answered.Fate == ProposalFate.Applied ? answered.Index : LogIndex.Zero;
            _decidedAt = _decidedAt is { } last && last > index ? last : index;
            _isUnknown |= answered.Fate == ProposalFate.Unknown;
            SettleDecide();
        }

        _verdicts.Remove(answered.Proposal);
        _steps.Remove(answered.Proposal);
        OnTold(answered.Proposal);
        _graceProposals.Remove(answered.Proposal);
        _settling = _settling == answered.Proposal ? null : _settling;
        if (answered.Message.Length > 0)
        {
            Say(warning: false, $"a proposal was rejected: {answered.Message}");
        }
    }

    /// <summary>
    /// Decisions are pending until all their outcomes are in the state. A decision with an unknown outcome may still be applied,
    /// so its instances stay undecided until a decision later in the log has been applied.
    /// </summary>
    private void SettleDecide()
    {
        if (_decidedAt is not { } index || _applied < index || _deciding.Count > 0)
        {
            return;
        }

        _mayStillApply = _isUnknown || (_mayStillApply && index == LogIndex.Zero);
        (_decidedAt, _isDirty, _isUnknown) = (null, true, false);
        if (!_mayStillApply)
        {
            _undecided.Clear();
        }
    }

    private long Propose(string cause, Action<CommandEnvelope> fill)
    {
        var envelope = new CommandEnvelope { Cause = cause };
        fill(envelope);
        _effects.Add(new OverseerEffect.Propose(++_lastProposal, envelope));
        return _lastProposal;
    }

    private void Say(bool warning, FormattableString message) => _effects.Add(new OverseerEffect.Say(warning, FormattableString.Invariant(message)));
}
