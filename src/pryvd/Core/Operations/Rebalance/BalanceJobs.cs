using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// The jobs that the leader starts for the sake of balance: the rebalance after a roll, and the ordinary moves and switchovers of a
/// rebalance. They follow from the records of their parents, so any leader can start the next one.
/// </summary>
internal static class BalanceJobs
{
    /// <summary>Set for the move of a follower that the leader spreads out.</summary>
    public static readonly JobField<bool> Spreads = JobField.Flag("spreads");

    /// <summary>Set for a roll that ends with a rebalance.</summary>
    public static readonly JobField<bool> EndsBalanced = JobField.Flag("ends_balanced");

    private static readonly JobField<bool> AwaitsRebalance = JobField.Flag("awaits_rebalance");
    private static readonly JobField<long?> Roll = JobField.OptionalInteger("roll");
    private static readonly JobField<long?> Rebalance = JobField.OptionalInteger("rebalance");

    /// <summary>Returns the jobs that the leader must start now, each with its cause.</summary>
    public static IEnumerable<(Job Job, string Cause)> Due(ClusterState state)
    {
        foreach (var job in state.Jobs.Values.Where(job => job.IsOpen))
        {
            if (IsAwaitingRebalance(job) && RebalanceOf(state, job) is null && !RebalanceJob.IsRunning(state))
            {
                yield return (RebalanceJob.Create().With(Roll, job.Id), $"the roll in job {job.Id}");
            }
            else if (job.Get(RebalanceJob.IsStepDue) && RebalanceJob.MayStop(job) && CreateStep(state, job) is { } step)
            {
                yield return (step, $"the rebalance in job {job.Id}");
            }
        }
    }

    /// <summary>Ends a roll whose nodes are done. The result of its rebalance is reported, but fails no roll.</summary>
    public static StepResult EndRoll(Job roll, StepInput input, string summary)
    {
        if (!roll.Get(AwaitsRebalance))
        {
            return roll.Get(EndsBalanced) && input.PlanBalance(false).Count > 0
                ? StepResult.Wait("rebalancing") with
                {
                    Job = roll.With(AwaitsRebalance, true),
                }
                : new StepResult(StepOutcome.End, summary);
        }

        return RebalanceOf(input.State, roll) switch
        {
            null => StepResult.Wait("rebalancing"),
            { IsOpen: true } running => StepResult.Wait($"rebalancing in job {running.Id}"),
            var ended => new StepResult(StepOutcome.End, $"{summary}; rebalance: {ended.Message}"),
        };
    }

    public static bool IsAwaitingRebalance(Job roll) => roll.State == JobState.Running && roll.Get(AwaitsRebalance);

    /// <summary>Cancels a job whose reason is gone, if it has not stopped anything yet. Returns null for any other job.</summary>
    public static Job? Interrupt(ClusterState state, Job job)
    {
        var hasLostReason = job switch
        {
            _ when job.Get(Roll) is { } roll => state.Jobs.GetValueOrDefault(roll) is not { State: JobState.Running },
            { Step: not ("check" or "copy" or "choose") } => false,
            _ when job.Get(Rebalance) is { } id => state.Jobs.GetValueOrDefault(id) is not { } parent
                || !RebalanceJob.MayStop(parent),
            _ => job.Get(Spreads) && !HasOtherFollower(state, MoveJob.InstanceOf(job)),
        };
        return hasLostReason ? JobRules.Cancel(job, stopNow: true) : null;
    }

    /// <summary>Whether a rebalance has moved an instance that fails its checks there. It must not prolong that outage.</summary>
    public static bool HasFailedChecks(Job job, InstanceStatus? status) =>
        job.Get(Rebalance) is not null && !job.Get(Job.Force) && status?.State == InstanceState.Unhealthy;

    /// <summary>Returns the job of a rebalance's current step, or null if it has not started.</summary>
    public static Job? FindStep(ClusterState state, Job rebalance) =>
        state.Jobs.Values.LastOrDefault(job =>
            job.Get(Rebalance) == rebalance.Id && job.Get(RebalanceJob.StepNumber) == rebalance.Get(RebalanceJob.StepNumber)
        );

    /// <summary>Returns the instance that a step moves, or null if it has changed its node or its role since the plan.</summary>
    public static Assignment? AssignmentOf(ClusterState state, BalanceMove move)
    {
        var assignment =
            move.Action == BalanceAction.Switchover
                ? state.Running.Assignments.PrimaryOf(move.Instance)
                : state.Running.Assignments.Find(move.Instance);
        return
            assignment is not null
            && state.Nodes.Find(assignment.Node)?.Name == move.From
            && (assignment.Role == InstanceRole.Primary) == (move.Action == BalanceAction.Switchover)
            ? assignment
            : null;
    }

    public static Job? FindBlocking(ClusterState state, Assignment assignment) =>
        state
            .Running.Assignments.CopiesOf(assignment.Instance)
            .Select(copy => JobRules.OpenJobOn(state, copy.Instance))
            .FirstOrDefault(job => job?.Get(Job.Yields) == false);

    private static Job? CreateStep(ClusterState state, Job rebalance)
    {
        var move = rebalance.Get(RebalanceJob.Steps)[0];
        if (
            FindStep(state, rebalance) is not null
            || AssignmentOf(state, move) is not { } assignment
            || FindBlocking(state, assignment) is not null
        )
        {
            return null;
        }

        var step =
            move.Action == BalanceAction.Switchover
                ? SwitchoverJob.Create(assignment.Instance, AutomaticSwitchovers.OtherReplicas(state, assignment), move.To)
                : MoveJob.Create(assignment.Instance, move.To);

        // The budget need not protect an instance that is down. A move that has not ended well has left the data frozen.
        return step.With(Rebalance, rebalance.Id)
            .With(RebalanceJob.StepNumber, rebalance.Get(RebalanceJob.StepNumber))
            .With(Job.Force, rebalance.Get(RebalanceJob.Error).Length > 0)
            .With(FreezeSteps.Frozen, rebalance.Get(FreezeSteps.Frozen))
            .With(NodeChoices.Ends, rebalance.Get(RebalanceJob.IncludesMoved));
    }

    private static Job? RebalanceOf(ClusterState state, Job roll) =>
        state.Jobs.Values.LastOrDefault(job => job.Get(Roll) == roll.Id);

    private static bool HasOtherFollower(ClusterState state, InstanceId follower) =>
        state.Running.Assignments.Find(follower) is { Role: InstanceRole.Follower }
        && state
            .Running.Assignments.CopiesOf(follower)
            .Any(copy => copy.Instance != follower && DrillPlan.IsReadyFollower(state, copy));
}
