using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>What one direction of a drill needs next. It is complete if nothing is set.</summary>
internal sealed record HandoverState
{
    /// <summary>The job that the leader starts.</summary>
    public Job? Due { get; init; }

    /// <summary>The job that is running.</summary>
    public Job? Running { get; init; }

    public string Wait { get; init; } = "";

    public string Error { get; init; } = "";
}

/// <summary>
/// The ordinary moves and switchovers that carry out a drill, one at a time. They follow from the drill's record and from the
/// places of its instances, so any leader can start the next one.
/// </summary>
internal static class DrillHandovers
{
    private const int MaxReturnAttempts = 3;
    private const long RetryDelayMs = 10_000;

    /// <summary>A return is cheaper once the former home has caught up as the standby, but does not depend on that.</summary>
    private const long CatchUpMs = 60_000;

    private static readonly JobField<long?> Drill = JobField.OptionalInteger("drill");
    private static readonly JobField<bool> IsReturn = JobField.Flag("drill_return");

    /// <summary>Returns the jobs that the leader must start now, each with its cause.</summary>
    public static IEnumerable<(Job Job, string Cause)> Due(ClusterState state, long nowMs) =>
        from drill in state.Jobs.Values
        where drill is { Kind: Drills.Kind, IsOpen: true } && (DrillJob.IsHandingOver(drill) || DrillJob.IsHandingBack(drill))
        let next = DrillJob.IsHandingOver(drill) ? Over(state, drill) : Back(state, drill, nowMs)
        where next.Due is not null
        select (next.Due, $"the drill in job {drill.Id}");

    /// <summary>Ends a job that still takes an instance away although its drill is handing back. Returns null for any other job.</summary>
    public static Job? Interrupt(ClusterState state, Job job)
    {
        if (
            job.Get(Drill) is not { } id
            || job.Get(IsReturn)
            || (state.Jobs.GetValueOrDefault(id) is { } drill && DrillJob.IsHandingOver(drill))
        )
        {
            return null;
        }

        // A move would wait for minutes for an instance that does not become healthy.
        return job.Kind == MoveJob.Kind.Name && job.Step == "start"
            ? job with
            {
                State = JobState.Cancelled,
                Work = null,
                Message = $"the drill in job {id} hands the project back",
            }
            : JobRules.Cancel(job, stopNow: true);
    }

    /// <summary>
    /// Whether this job took an instance away for a drill, and its health checks have failed there. An ordinary move keeps waiting,
    /// but a drill must not prolong an outage that it has caused.
    /// </summary>
    public static bool HasFailedChecks(Job job, InstanceStatus? status) =>
        job.Get(Drill) is not null && !job.Get(IsReturn) && status?.State == InstanceState.Unhealthy;

    public static HandoverState Over(ClusterState state, Job drill)
    {
        var jobs = JobsOf(state, drill);
        if (jobs.Find(job => job.IsOpen) is { } running)
        {
            return new HandoverState { Running = running };
        }

        foreach (var leg in DrillPlan.LegsOf(drill))
        {
            if (state.Running.Assignments.ServingOf(leg.Instance) is not { } assignment)
            {
                return new HandoverState { Error = $"{state.NameOf(leg.Instance)} was removed" };
            }

            var (job, hasArrived) = (jobs.Find(item => Handles(item, leg)), IsOn(state, assignment, leg.Standby));
            if (job is null && !hasArrived)
            {
                return Start(state, drill, assignment, leg.Standby);
            }

            var status = state.Running.StatusOf(assignment);
            if (job is not null && (job.State != JobState.Done || !hasArrived || HasFailedChecks(job, status)))
            {
                var error =
                    hasArrived && status is { State: not InstanceState.Healthy }
                        ? $"{state.NameOf(leg.Instance)} did not become healthy on {leg.Standby}: {status.Detail}"
                        : $"{state.NameOf(leg.Instance)} did not stay on {leg.Standby}, because job {job.Id} ended with: {job.Message}";
                return new HandoverState { Error = error };
            }
        }

        return new HandoverState();
    }

    public static HandoverState Back(ClusterState state, Job drill, long nowMs)
    {
        var jobs = JobsOf(state, drill);
        if (jobs.Find(job => job.IsOpen) is { } running)
        {
            return new HandoverState { Running = running };
        }

        // An instance that cannot return does not keep the others away.
        var pending = Enumerable
            .Reverse(DrillPlan.LegsOf(drill))
            .Select(leg => Return(state, drill, leg, jobs.FindAll(job => Handles(job, leg)), nowMs))
            .OfType<HandoverState>()
            .ToList();
        return pending.Find(next => next.Due is not null)
            ?? pending.Find(next => next.Error.Length == 0)
            ?? pending.FirstOrDefault()
            ?? new HandoverState();
    }

    /// <summary>Returns null if the instance is at home or no longer exists.</summary>
    private static HandoverState? Return(ClusterState state, Job drill, DrillLeg leg, List<Job> jobs, long nowMs)
    {
        if (state.Running.Assignments.ServingOf(leg.Instance) is not { } assignment || IsOn(state, assignment, leg.Home))
        {
            return null;
        }

        var last = jobs.LastOrDefault();
        var sinceLastMs = nowMs - state.PastMs(last?.ChangedMs ?? 0);
        if (jobs.Count(job => job.Get(IsReturn)) >= MaxReturnAttempts)
        {
            return new HandoverState { Error = last!.Message };
        }

        if (last?.Get(IsReturn) == true && sinceLastMs < RetryDelayMs)
        {
            return new HandoverState { Wait = $"job {last.Id} will be repeated: {last.Message}" };
        }

        var home = state.Nodes.FindActive(leg.Home);
        if (home is null or { IsUnresponsive: true })
        {
            return new HandoverState { Wait = $"waiting until {leg.Home} answers" };
        }

        var isServing = state.Running.IsServing(assignment);
        var isCatchingUp =
            assignment.Role == InstanceRole.Primary
                ? !state
                    .Running.Assignments.CopiesOf(leg.Instance)
                    .Any(copy => copy.Node == home.Id && DrillPlan.IsReadyFollower(state, copy))
                : isServing && sinceLastMs < CatchUpMs && assignment.Standby == home.Id && Standbys.IsBehind(assignment);
        if (isCatchingUp)
        {
            return new HandoverState
            {
                Wait = $"waiting until the copy of {state.NameOf(leg.Instance)} on {leg.Home} has caught up",
            };
        }

        // The budget need not protect an instance that is down. A move that has not ended well has left the data frozen.
        var next = Start(state, drill, assignment, leg.Home);
        var isFrozen = last?.Get(FreezeSteps.Frozen) == true;
        return next with { Due = next.Due?.With(IsReturn, true).With(Job.Force, !isServing).With(FreezeSteps.Frozen, isFrozen) };
    }

    private static HandoverState Start(ClusterState state, Job drill, Assignment assignment, string to)
    {
        var others =
            assignment.Role == InstanceRole.Primary ? AutomaticSwitchovers.OtherReplicas(state, assignment).ToList() : [];
        var blocking = others
            .Prepend(assignment.Instance)
            .Select(instance => JobRules.OpenJobOn(state, instance))
            .FirstOrDefault(job => job?.Get(Job.Yields) == false);
        if (blocking is not null)
        {
            return new HandoverState { Wait = $"waiting for job {blocking.Id} ({blocking.Kind}) to end" };
        }

        var due =
            assignment.Role == InstanceRole.Primary
                ? SwitchoverJob.Create(assignment.Instance, others, to)
                : MoveJob.Create(assignment.Instance, to);
        return new HandoverState
        {
            Due = due.With(Drill, drill.Id),
            Wait = $"handing {state.NameOf(assignment.Instance.First)} to {to}",
        };
    }

    private static List<Job> JobsOf(ClusterState state, Job drill) =>
        [.. state.Jobs.Values.Where(job => job.Get(Drill) == drill.Id)];

    private static bool Handles(Job job, DrillLeg leg) => MoveJob.InstanceOf(job).First == leg.Instance;

    private static bool IsOn(ClusterState state, Assignment assignment, string node) =>
        state.Nodes.Find(assignment.Node)?.Name == node;
}
