using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>
/// The part of the leader's main loop that runs jobs. Each job advances one step at a time, using only its stored state.
/// </summary>
public sealed partial class LeaderLoop
{
    /// <summary>Maps each pending Raft proposal to the job that it changes, by id.</summary>
    private readonly Dictionary<long, long> _steps = [];

    /// <summary>When this leader first saw the current version of each job.</summary>
    private readonly Dictionary<long, (LogIndex Changed, TimeSpan Since)> _jobs = [];

    /// <summary>
    /// Maximum attempts to transfer leadership before a job step that affects the leader's own node. After these attempts, the
    /// leader runs the step anyway.
    /// </summary>
    private const int MaxHandOvers = 3;

    private static readonly TimeSpan HandOverInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often to check whether a job, such as a failover, should be started automatically. The check scans all nodes and
    /// instances.
    /// </summary>
    private static readonly TimeSpan AutoStartInterval = TimeSpan.FromSeconds(1);

    private TimeSpan _lastAutoStart;
    private NodeTable? _countedNodes;
    private int _deadNodes;
    private bool _jobWaitsForLease;
    private TimeSpan _handedOverAt;
    private int _handOvers;

    /// <summary>Returns the Raft configuration, or null while the voters are being changed.</summary>
    internal Func<Configuration?> ReadConfiguration { get; init; } = () => Configuration.Empty;

    /// <summary>A failover should not wait for the next check.</summary>
    private void CheckJobsIfNodeHasDied()
    {
        if (ReferenceEquals(_state.Nodes, _countedNodes))
        {
            return;
        }

        var dead = _state.Nodes.Active.Count(node => node.State == NodeState.Dead);
        if (dead > _deadNodes)
        {
            _lastAutoStart = _now - AutoStartInterval;
        }

        (_countedNodes, _deadNodes) = (_state.Nodes, dead);
    }

    private void DriveJobs()
    {
        CheckJobsIfNodeHasDied();
        if ((_state.Jobs.IsEmpty && _now - _lastAutoStart < AutoStartInterval) || !HaveAllNodesReported())
        {
            return;
        }

        StartAutomaticJobs();
        foreach (var id in _jobs.Keys.Where(id => _state.Jobs.GetValueOrDefault(id) is not { IsOpen: true }).ToList())
        {
            _jobs.Remove(id);
        }

        _jobWaitsForLease = false;
        foreach (var job in _state.Jobs.Values.Where(job => job.IsOpen && !_steps.ContainsValue(job.Id)))
        {
            TryDo($"job {job.Id}", () =>
            {
                if (JobRules.Next(job, StepInputOf(job)) is { } change)
                {
                    ApplyJobChange(job, change);
                }
            });
        }
    }

    /// <summary>
    /// Starts the automatic jobs that are due. Primary switchovers go first, so that the former primary can then be moved without
    /// blocking clients.
    /// </summary>
    private void StartAutomaticJobs()
    {
        if (_now - _lastAutoStart < AutoStartInterval || _steps.ContainsValue(0))
        {
            return;
        }

        _lastAutoStart = _now;

        // Each kind is planned separately, so that a bug in one of them does not prevent a failover.
        const string Leaves = "must be moved to another node";
        TryDo("starting switchovers", () => StartJobs(DueSwitchovers(), Leaves));
        TryDo("starting the moves of drains", () => StartJobs(DueMoves(), Leaves));
        TryDo("starting failovers", () => StartJobs(DueFailovers(), Leaves));
        TryDo("starting the returns of failovers", () =>
            StartJobs(FailoverReturns.Due(_state, TimeMs), "does not start on the node of its standby")
        );
        TryDo("starting rollbacks of data", () =>
            StartJobs(
                DataRollbackScheduler.Due(_state, Input!.StandbyOf, TimeMs),
                "is rolled back to its data from before the update"
            )
        );
        TryDo("starting the maintenance", () =>
        {
            if ((MaintenanceJob.FindDue(_state, TimeMs) ?? MaintenanceChildren.FindDue(_state, TimeMs)) is { } job)
            {
                StartJob(job, "the maintenance window");
            }
        });
        TryDo("starting the handovers of drills", () =>
        {
            foreach (var (job, cause) in DrillHandovers.Due(_state, TimeMs).ToList())
            {
                StartJob(job, cause);
            }
        });
        KeepBalance();
    }

    private IEnumerable<Job> DueSwitchovers()
    {
        var budget = StopBudget.For(Input!);
        return AutomaticSwitchovers
            .Due(_state, TimeMs)
            .Where(job =>
                budget.FindHold(_state.Running.Assignments.Find(MoveJob.InstanceOf(job))!, StopKind.Interruption) is null
            );
    }

    /// <summary>Only one move starts in each round, so that the next one sees the room that it takes.</summary>
    private IEnumerable<Job> DueMoves()
    {
        var budget = StopBudget.For(Input!);
        return DrainMoves
            .Due(_state, TimeMs, assignment =>
                budget.FindHold(assignment, StopKind.Move) is null
                && StartErrors.FindForMove(_state, assignment, destination: null) is null
                && Destinations.Choose(Input!, assignment, null).Node is { } to
                && StartErrors.FindForMove(_state, assignment, to) is null
            )
            .Take(1)
            .Select(DrainMoves.CreateJob);
    }

    private IEnumerable<Job> DueFailovers() =>
        AutomaticFailovers
            .Due(_state, node => _view.SilenceOf(node, _now), Input!.StandbyOf, TimeMs)
            .Where(ClearForFailover)
            .Select(AutomaticFailovers.CreateJob);

    /// <param name="predicate">Completes the cause of each job, which begins with the name of its instance.</param>
    private void StartJobs(IEnumerable<Job> jobs, string predicate) =>
        jobs.ToList().ForEach(job => StartJob(job, $"{job.Subjects[0].Split('/', 2)[^1]} {predicate}"));

    private void StartJob(Job job, string cause) =>
        _steps.Add(Propose(cause, envelope => envelope.PutJob = JobRecords.ToProto(new JobChange(job, []))), 0);

    /// <summary>Lets an operator's restart spend the budget, which it shares with the plans and jobs of this leader.</summary>
    private void OnStopRequested(LeaderEvent.StopRequested requested)
    {
        StopHold? hold = new("the leader cannot check the other projects yet");
        if (Input is { } input)
        {
            var assignment = _state.Running.Assignments.Find(requested.Instance);
            TryDo("checking the budget of a restart", () =>
                hold = assignment is null ? null : StopBudget.For(input).FindHold(assignment, StopKind.Interruption)
            );
        }

        if (hold is null)
        {
            _stops.Add(++_lastProposal, [requested.Instance]);
        }

        _effects.Add(new LeaderEffect.StopAnswered(requested.Ticket, hold, _lastProposal));
    }

    /// <summary>
    /// Returns whether the failover can start now. If another job blocks the failover, ends that job and returns false.
    /// </summary>
    private bool ClearForFailover(Assignment assignment)
    {
        if (JobPreemption.BlockingJob(_state, assignment) is not { } blocking)
        {
            return true;
        }

        if (!_steps.ContainsValue(blocking.Id))
        {
            ApplyJobChange(blocking, new JobChange(JobPreemption.Preempt(_state, blocking, assignment), []));
        }

        return false;
    }

    private void ApplyJobChange(Job job, JobChange change)
    {
        if (!change.NeedsOtherLeader)
        {
            _steps.Add(Propose($"job {job.Id} ({job.Kind})", envelope => envelope.PutJob = JobRecords.ToProto(change)), job.Id);
            _stops.Add(_lastProposal, JobRules.InstancesToStop(_state, change.Job));
        }
        else if (_now - _handedOverAt >= HandOverInterval)
        {
            (_handedOverAt, _handOvers) = (_now, _handOvers + 1);
            _effects.Add(new LeaderEffect.HandOver());
        }
    }

    /// <summary>
    /// Whether the instance's lease had expired when a quorum last confirmed this leader. If not, requests a new confirmation.
    /// </summary>
    private bool HasLeaseEnded(PlanInput input, Assignment assignment)
    {
        var hasEnded = input.LeaseHasExpired(assignment);
        _jobWaitsForLease |= !hasEnded;
        return hasEnded;
    }

    private bool IsResponsive(NodeId node) =>
        _view.Find(node) is { Stopping: false, MachineEnds: false } known
        && _view.SilenceOf(node, _now) < Timing.Suspect
        && FailureDetector.HasCaughtUp(known, _applied.Value);

    private QuorumVerdict QuorumOf(Node node, bool mayHandOver) =>
        ReadConfiguration() is { } configuration
            ? QuorumBudget
                .Create(_state, configuration, other => IsResponsive(other.Id))
                .Evaluate(node.Name, Departure.SwitchOff, mayHandOver)
            : QuorumVerdict.Handover(node.Name);

    private StepInput StepInputOf(Job job)
    {
        if (_jobs.GetValueOrDefault(job.Id).Changed != job.Changed)
        {
            _jobs[job.Id] = (job.Changed, _now);
        }

        return new StepInput
        {
            State = _state,
            Waited = _now - _jobs[job.Id].Since,
            NowMs = TimeMs,
            Leader = self,
            MayHandOver =
                _handOvers < MaxHandOvers
                && _state.Nodes.Active.Any(node => node.Id != self && !node.Member.IsNone && node.Role != NodeRole.Witness),
            IsResponsive = IsResponsive,
            QuorumOf = QuorumOf,
            LeftoversOn = node => _view.LeftoversOn(_state, node),
            HasOneOff = assignment => _view.Find(assignment.Node)?.WithOneOffs.Contains(assignment.Instance) == true,
            HoldOf = (assignment, kind) => StopBudget.For(Input!).FindHold(assignment, kind),
            StartErrorOf = (assignment, destination) => StartErrors.FindForMove(_state, assignment, destination),
            SilenceOf = node => _view.SilenceOf(node, _now),
            FencedFor = FencedFor,
            HasReported = assignment =>
                _view.Find(assignment.Node) is { IsPartial: false } known
                && known.Applied >= assignment.Changed.Value
                && !known.Differing.Contains(assignment.Instance),
            HasStopped = assignment =>
                Input is { } input
                && (
                    input.IsStopped(assignment)
                    || (!assignment.Wanted && _state.Nodes.Find(assignment.Node) is null or { IsRemoved: true })
                )
                && HasLeaseEnded(input, assignment),
            PositionOf = copy => Input?.PositionOf(copy),
            StandbyOf = assignment => Input?.StandbyOf(assignment),
            IsFenced = assignment =>
                _state.Nodes.Find(assignment.Node) is null or { IsRemoved: true } or { State: NodeState.Dead }
                && Input is { } input
                && HasLeaseEnded(input, assignment),
            HomeOf = HomeOf,
            PlanBalance = includesMoved => BalancePlanner.Plan(Input!, includesMoved).Moves,
            DestinationOf = (assignment, node) => Destinations.Choose(Input!, assignment, node),
            ResultOf = work => _view.Find(work.Node)?.Work.FirstOrDefault(result => result.Id == work.Id),
        };
    }
}
