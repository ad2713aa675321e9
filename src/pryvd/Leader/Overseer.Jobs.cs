using Pryv.Consensus;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>Drives jobs. Each advances one step at a time, based only on its record (R9).</summary>
public sealed partial class Overseer
{
    /// <summary>Maps each job change in flight to its job id.</summary>
    private readonly Dictionary<long, long> _steps = [];

    /// <summary>When this leader first saw the current version of each job.</summary>
    private readonly Dictionary<long, (LogIndex Changed, TimeSpan Since)> _jobs = [];

    /// <summary>After this many attempts, a node that is the only possible leader runs the job step on itself.</summary>
    private const int MostHandOvers = 3;

    private static readonly TimeSpan HandOverEach = TimeSpan.FromSeconds(2);

    /// <summary>How often to check whether a job should start automatically. The check scans all nodes and instances.</summary>
    private static readonly TimeSpan BeginEach = TimeSpan.FromSeconds(1);

    private TimeSpan _begunAt;
    private bool _jobWaitsForLease;
    private TimeSpan _handedOverAt;
    private int _handOvers;

    private void DriveJobs()
    {
        if ((_state.Jobs.IsEmpty && _now - _begunAt < BeginEach) || !HasHeardAll())
        {
            return;
        }

        TryDo("starting jobs that are due", BeginByItself);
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
                    Take(job, change);
                }
            });
        }
    }

    /// <summary>Switchovers of primaries start first, because a follower can then move without making any client wait.</summary>
    private void BeginByItself()
    {
        if (_now - _begunAt < BeginEach || _steps.ContainsValue(0))
        {
            return;
        }

        _begunAt = _now;
        var yielding = Yielding.Due(_state, TimeMs).ToList();
        var moving = DrainMoves.Due(_state, TimeMs).Where(held => Destinations.Of(Input!, held, null).Node is not null).Select(DrainMoves.Of);
        var failing = Failovers.Due(_state, node => _view.SilenceOf(node, _now), Input!.StandbyOf, TimeMs).Where(ClearForFailover).Select(Failovers.Of);
        var returning = DataReturns.Due(_state, Input!.StandbyOf, TimeMs);
        foreach (var job in yielding.Concat(moving).Concat(failing).Concat(returning).ToList())
        {
            _steps.Add(Propose($"{job.Subjects[0].Split('/', 2)[^1]} {(job.Kind == RestoreJob.Kind.Name ? "gets its data from before the update" : "has to leave its node")}", envelope => envelope.PutJob = JobRecords.Of(new JobChange(job, []))), 0);
        }
    }

    /// <summary>Returns whether the failover can start now. If a job is in its way, ends that job first.</summary>
    private bool ClearForFailover(Assignment assignment)
    {
        if (JobPreemption.BlockingJob(_state, assignment) is not { } blocking)
        {
            return true;
        }

        if (!_steps.ContainsValue(blocking.Id))
        {
            Take(blocking, new JobChange(JobPreemption.Preempt(_state, blocking, assignment), []));
        }

        return false;
    }

    private void Take(Job job, JobChange change)
    {
        if (!change.NeedsOtherLeader)
        {
            _steps.Add(Propose($"job {job.Id} ({job.Kind})", envelope => envelope.PutJob = JobRecords.Of(change)), job.Id);
        }
        else if (_now - _handedOverAt >= HandOverEach)
        {
            (_handedOverAt, _handOvers) = (_now, _handOvers + 1);
            _effects.Add(new OverseerEffect.HandOver());
        }
    }

    /// <summary>
    /// A lease's expiry is judged as of a time that a quorum has confirmed, so a job that waits for one requests such a
    /// confirmation.
    /// </summary>
    private bool HasLeaseEnded(PlanInput input, Assignment held)
    {
        var hasEnded = input.LeaseHasEnded(held);
        _jobWaitsForLease |= !hasEnded;
        return hasEnded;
    }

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
            MayHandOver = _handOvers < MostHandOvers && _state.Nodes.Living.Any(node => node.Id != self && !node.Member.IsNone && node.Role != NodeRole.Witness),
            Hears = node => _view.Find(node) is { Stopping: false, MachineEnds: false } known && _view.SilenceOf(node, _now) < Timing.Suspect && Judge.HasCaughtUp(known, _applied.Value),
            HasTold = held => _view.Find(held.Node) is { IsPartial: false } known && known.Applied >= held.Changed.Value && !known.Differing.Contains(held.Instance),
            HasStopped = held => Input is { } input && (input.IsStopped(held) || (!held.Wanted && _state.Nodes.Find(held.Node) is null or { IsGone: true })) && HasLeaseEnded(input, held),
            PositionOf = copy => Input?.PositionOf(copy),
            StandbyOf = held => Input?.StandbyOf(held),
            HasEnded = held => _state.Nodes.Find(held.Node) is null or { IsGone: true } or { State: NodeState.Dead } && Input is { } input && HasLeaseEnded(input, held),
            HomeOf = HomeOf,
            DestinationOf = (held, node) => Destinations.Of(Input!, held, node),
            ResultOf = work => _view.Find(work.Node)?.Work.FirstOrDefault(result => result.Id == work.Id),
        };
    }
}
