using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Job steps that pause and resume an instance's writes through its 'freeze' and 'thaw' hooks. Writes are resumed even if the job
/// fails.
/// </summary>
internal static class FreezeSteps
{
    public static readonly JobField<bool> Frozen = JobField.Flag("frozen");
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Runs the 'freeze' hook. The hook is skipped if the instance is not running.</summary>
    public static StepResult Freeze(Job job, StepInput input)
    {
        if (
            FindAssignment(job, input) is not { } assignment
            || !assignment.Spec.Hooks.ContainsKey(HookNames.Freeze)
            || (job.Work is null && !IsRunning(input, assignment))
        )
        {
            return StepResult.Done();
        }

        var result = RunHook(job.With(Frozen, true), input, assignment.Node, HookNames.Freeze);
        return result.Outcome == StepOutcome.Halt ? StepResult.RollBack(result.Message) : result;
    }

    /// <summary>Runs the 'thaw' hook as soon as the instance is running on its current node.</summary>
    public static StepResult Thaw(Job job, StepInput input)
    {
        var done = StepResult.Done(job.Message) with { Job = job.With(Frozen, false) with { Work = null } };
        if (
            !job.Get(Frozen)
            || FindAssignment(job, input) is not { } assignment
            || !assignment.Spec.Hooks.ContainsKey(HookNames.Thaw)
        )
        {
            return done;
        }

        if (job.Work is { Arguments.Hook: HookNames.Freeze })
        {
            return WorkStep.End(job, input) is { Outcome: StepOutcome.Wait } wait
                ? wait
                : StepResult.Wait(job.Message) with
                {
                    Job = job with { Work = null },
                };
        }

        if (job.Work is null && !IsRunning(input, assignment))
        {
            return input.Waited > StartTimeout || input.IsRemoved(assignment.Node) ? done : StepResult.Wait(job.Message);
        }

        return RunHook(job, input, assignment.Node, HookNames.Thaw) switch
        {
            { Outcome: StepOutcome.Halt } failed => done with
            {
                Message =
                    $"{job.Message}; {assignment.DisplayName} may still refuse writes: {failed.Message}. To fix this, run "
                    + $"'{Suggestion.Restart.For(assignment)}'",
            },
            { Outcome: StepOutcome.Done } => done,
            var wait => wait with { Message = job.Message },
        };
    }

    private static StepResult RunHook(Job job, StepInput input, NodeId node, string hook) =>
        WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = node,
                Action = JobWork.Hook,
                Arguments = new() { Hook = hook },
            },
            $"the hook {hook}",
            TimeSpan.MaxValue
        );

    private static Assignment? FindAssignment(Job job, StepInput input) =>
        input.State.Running.Assignments.Find(MoveJob.InstanceOf(job));

    private static bool IsRunning(StepInput input, Assignment assignment) =>
        assignment.Wanted
        && input.State.Running.StatusOf(assignment)?.State
            is InstanceState.Healthy
                or InstanceState.Unhealthy
                or InstanceState.Starting;
}
