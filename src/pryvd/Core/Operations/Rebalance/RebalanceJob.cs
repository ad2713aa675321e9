using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Carries out a plan of <c>BalancePlanner</c>, one step at a time. The job locks no instance: <see cref="BalanceJobs"/> does the
/// work with ordinary moves and switchovers. It never halts, and the first step that fails ends it.
/// </summary>
internal static class RebalanceJob
{
    public const string Name = "rebalance";

    /// <summary>The plan is part of each change of the job. A further rebalance does the rest.</summary>
    public const int MaxSteps = 500;

    /// <summary>The projects that have moved, each once.</summary>
    public static readonly JobField<IReadOnlyList<string>> Moved = JobField.List("moved");

    /// <summary>The steps that remain. The first one is under way while <see cref="IsStepDue"/> is set.</summary>
    public static readonly JobField<IReadOnlyList<BalanceMove>> Steps = BalanceMove.ListField("steps");

    /// <summary>Whether projects may leave the nodes to which an operator has moved them.</summary>
    public static readonly JobField<bool> IncludesMoved = JobField.Flag("includes_moved");

    internal static readonly JobField<bool> IsStepDue = JobField.Flag("step_due");

    /// <summary>Counts the steps, so that the job of each one can be found.</summary>
    internal static readonly JobField<long> StepNumber = JobField.Integer("step_number");

    /// <summary>Why a step has failed. The only step that then remains takes its instance back.</summary>
    internal static readonly JobField<string> Error = JobField.Text("error");

    private const int MaxErrorLength = 250;

    private static readonly JobField<IReadOnlyList<string>> Skipped = JobField.List("skipped");
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromMinutes(2);

    public static readonly JobKind Kind = new(Name, [new("plan", Plan, AfterCancel), new("move", Move)]);

    public static Job Create() =>
        new()
        {
            Kind = Name,
            Subjects = [Name],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        };

    public static bool IsRunning(ClusterState state) => state.Jobs.Values.Any(job => job is { Kind: Name, IsOpen: true });

    /// <summary>Whether the job may still stop an instance. It always may to take one back.</summary>
    internal static bool MayStop(Job job) => job.IsOpen && (job.Get(Error).Length > 0 || job.State == JobState.Running);

    /// <summary>A standby that is still catching up would turn a swap into a copy.</summary>
    private static StepResult Plan(Job job, StepInput input)
    {
        if (job.Get(Steps).Count > 0)
        {
            return StepResult.Done();
        }

        var isCatchingUp = input.State.Running.Assignments.All.Any(assignment => IsCatchingUp(input.State, assignment));
        if (isCatchingUp && input.Waited < ReadyTimeout && MayStop(job))
        {
            return StepResult.Wait("waiting until standbys and followers are in sync");
        }

        return StepResult.Done() with
        {
            Job = job.With(Steps, [.. input.PlanBalance(job.Get(IncludesMoved)).Take(MaxSteps)]),
        };
    }

    private static bool IsCatchingUp(ClusterState state, Assignment assignment) =>
        assignment.Role == InstanceRole.Follower
            ? assignment.Wanted
                && state.Nodes.Find(assignment.Node) is { State: NodeState.Ready }
                && !DrillPlan.IsReadyFollower(state, assignment)
            : Standbys.IsBehind(assignment);

    private static StepResult Move(Job job, StepInput input)
    {
        if (BalanceJobs.FindStep(input.State, job) is { } step)
        {
            return step.IsOpen ? StepResult.Wait(Describe(job.Get(Steps)[0], step)) : AfterStep(job, input, step);
        }

        if (job.Get(Steps) is not [var move, ..] || !MayStop(job))
        {
            return End(job);
        }

        var assignment = BalanceJobs.AssignmentOf(input.State, move);
        if (assignment is null || input.Waited > ReadyTimeout)
        {
            return Skip(job, move);
        }

        // Only the first evaluation changes the record, so that the timeout runs.
        var wait = job.Get(Error).Length > 0 ? null : FindWait(input, assignment, move);
        var isDue = wait is null;
        return StepResult.Wait(wait ?? $"moving {move.Project} to {move.To}") with
        {
            Job = job.Get(IsStepDue) == isDue ? null : job.With(IsStepDue, isDue),
        };
    }

    private static string? FindWait(StepInput input, Assignment assignment, BalanceMove move)
    {
        var isReady =
            input.State.Running.IsServing(assignment)
            && assignment.History.Sync.Next is null
            && BalanceJobs.FindBlocking(input.State, assignment) is null
            && !RunningWork.IsBusy(input, assignment)
            && input.State.Nodes.FindActive(move.To) is { State: NodeState.Ready } target
            && move.Action switch
            {
                BalanceAction.Swap => assignment.Standby == target.Id && DrillPlan.FindProtectionGap(assignment, input) is null,
                BalanceAction.Switchover => input
                    .State.Running.Assignments.CopiesOf(move.Instance)
                    .Any(copy => copy.Node == target.Id && DrillPlan.IsReadyFollower(input.State, copy)),
                _ => true,
            };
        return isReady
            ? null
            : $"waiting until {move.Project} is healthy, in sync and free of other work, and {move.To} is ready";
    }

    private static StepResult AfterStep(Job job, StepInput input, Job step)
    {
        var move = job.Get(Steps)[0];
        if (job.Get(Error).Length > 0)
        {
            var back =
                step.State == JobState.Done
                    ? $"It is back on {move.To}"
                    : $"It could not return to {move.To}: job {step.Id} shows why";
            return End(job.With(Error, $"{Sentence.WithPeriod(job.Get(Error))} {back}"));
        }

        if (step.State == JobState.Done)
        {
            return Watch(job, input, step);
        }

        if (step.State == JobState.Cancelled)
        {
            return MayStop(job) ? Skip(job, move) : End(job);
        }

        if (FindArrived(input, move) is not { } arrived || input.State.Running.IsServing(arrived))
        {
            return End(job.With(Error, Clip.AtWord($"job {step.Id} failed: {step.Message}", MaxErrorLength)));
        }

        // The step's own message would recommend the return that this job is about to make.
        var detail = input.State.Running.StatusOf(arrived)?.Detail;
        var error =
            $"job {step.Id} failed: {move.Project} is not healthy on {move.To}{(detail is { Length: > 0 } ? $": {detail}" : "")}";
        var failed = job.With(Error, Clip.AtWord(error, MaxErrorLength));
        return Continue(failed.With(FreezeSteps.Frozen, step.Get(FreezeSteps.Frozen)), [Reverse(move)]);
    }

    /// <summary>A move is done when its instance serves, but a program may well crash just after its start.</summary>
    private static StepResult Watch(Job job, StepInput input, Job step)
    {
        var (state, move) = (input.State, job.Get(Steps)[0]);
        if (FindArrived(input, move) is { Wanted: true } arrived && state.Running.StatusOf(arrived) is { } status)
        {
            var requiredMs = arrived.Spec.EffectiveUpdatePolicy.HealthyForMs;
            if (!state.Running.IsServing(arrived) || input.NowMs - state.PastMs(status.SinceMs) < requiredMs)
            {
                var isLate = input.NowMs - state.PastMs(step.ChangedMs) > requiredMs + ReadyTimeout.TotalMilliseconds;
                var error = Clip.AtWord($"{move.Project} does not stay healthy on {move.To}: {status.Detail}", MaxErrorLength);
                return isLate || status.State == InstanceState.CrashLoop
                    ? Continue(job.With(Error, error), [Reverse(move)])
                    : StepResult.Wait($"waiting until {move.Project} has stayed healthy on {move.To}");
            }
        }

        var rest = job.Get(Steps).Skip(1).ToList();
        var isComplete = rest.FirstOrDefault()?.Project != move.Project;
        return Continue(isComplete ? job.With(Moved, [.. job.Get(Moved), move.Project]) : job, rest);
    }

    /// <summary>Returns the instance on the step's target, if a move can take it back from there.</summary>
    private static Assignment? FindArrived(StepInput input, BalanceMove move) =>
        move.Action != BalanceAction.Switchover
        && BalanceJobs.AssignmentOf(input.State, Reverse(move)) is { } arrived
        && input.IsResponsive(arrived.Node)
            ? arrived
            : null;

    private static BalanceMove Reverse(BalanceMove move) => move with { From = move.To, To = move.From };

    private static StepResult Skip(Job job, BalanceMove move) =>
        Continue(
            job.With(Skipped, [.. job.Get(Skipped), move.Project]),
            [.. job.Get(Steps).SkipWhile(step => step.Project == move.Project)]
        );

    private static StepResult Continue(Job job, List<BalanceMove> rest) =>
        StepResult.Wait("") with
        {
            Job = job.With(Steps, rest).With(IsStepDue, false).With(StepNumber, job.Get(StepNumber) + 1),
        };

    /// <summary>A project that a running step leaves down is still taken back.</summary>
    private static StepResult AfterCancel(Job job, StepInput input)
    {
        var result = Move(job, input);
        return result.Outcome == StepOutcome.Wait ? result : result with { Outcome = StepOutcome.Done };
    }

    private static StepResult End(Job job)
    {
        var (moved, skipped) = (job.Get(Moved), job.Get(Skipped));
        var left = job.Get(Steps).Select(move => move.Project).Distinct().ToList();
        var hasFailed = job.Get(Error).Length > 0;
        string?[] parts =
        [
            moved.Count > 0 ? $"moved {JobMessages.Names(moved)}" : null,
            skipped.Count > 0 ? $"skipped {JobMessages.Names(skipped)}, which changed, stayed busy or did not get ready" : null,
            left.Count > 0 && !hasFailed ? $"not moved yet: {JobMessages.Names(left)}" : null,
            hasFailed ? job.Get(Error) : null,
        ];
        var message = string.Join("; ", parts.OfType<string>().DefaultIfEmpty("nothing had to move"));
        return new StepResult(hasFailed ? StepOutcome.Fail : StepOutcome.End, message) { Job = job.With(IsStepDue, false) };
    }

    private static string Describe(BalanceMove move, Job step) => $"moving {move.Project} to {move.To} in job {step.Id}";
}
