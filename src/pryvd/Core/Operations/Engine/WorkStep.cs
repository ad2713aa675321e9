using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Helpers for job steps that run a task on a node and wait for the result. A failed task runs again only if an operator retries
/// the job.
/// </summary>
internal static class WorkStep
{
    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A task may take any time, but its node must keep reporting.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(30);

    /// <summary>Assigns the task to its node if necessary, and waits for the result.</summary>
    /// <param name="description">Describes the task in messages, such as "the command".</param>
    public static StepResult Do(Job job, StepInput input, JobWork task, string description, TimeSpan timeout)
    {
        var name = input.State.Nodes.Find(task.Node)?.Name ?? task.Node.Value;
        var waiting = StepResult.Wait($"waiting for {description} on {name}");
        if (job.Work is not { } work)
        {
            return waiting with { Job = job with { Work = task } };
        }

        var result = input.ResultOf(work);
        var hasFailed = result is { State: WorkState.Failed or WorkState.Lost };
        if (result is { State: WorkState.Done })
        {
            return StepResult.Done() with { Job = job with { Work = null } };
        }

        if (job.Get(JobRules.Retry))
        {
            return waiting with { Job = (job with { Work = hasFailed ? null : work }).With(JobRules.Retry, false) };
        }

        if (hasFailed)
        {
            return new StepResult(
                StepOutcome.Halt,
                $"{description} on {name} {(result!.State == WorkState.Failed ? "failed" : "may have failed")}: {result.Detail}"
            );
        }

        if (input.Waited > MaxSilence && input.SilenceOf(work.Node) > MaxSilence)
        {
            return new StepResult(
                StepOutcome.Halt,
                $"{name} has not answered for {MaxSilence.TotalMinutes:0} minutes during {description}"
            );
        }

        if (input.Waited > timeout)
        {
            var nodeState = input.IsResponsive(work.Node) ? "" : $", and {name} does not answer";
            return new StepResult(
                StepOutcome.Halt,
                $"{description} on {name} did not finish within {timeout.TotalMinutes:0} minutes{nodeState}"
            );
        }

        return result is { Detail.Length: > 0 } ? StepResult.Wait($"{waiting.Message}: {result.Detail}") : waiting;
    }

    /// <summary>
    /// Like <see cref="End"/>, but aborts a running data transfer instead of waiting for it. The node deletes the partial copy
    /// after the job ends.
    /// </summary>
    public static StepResult Stop(Job job, StepInput input) =>
        job.Work is { Stop: false } work
            ? StepResult.Wait("stopping the copy") with
            {
                Job = job with { Work = work with { Stop = true } },
            }
            : End(job, input);

    /// <summary>
    /// Waits for the node's task to finish, so that a cancelled job leaves nothing running. An unresponsive node is not
    /// waited for if the operator asked for an immediate stop, or if it is dead. Only a roll expects its node to be away.
    /// </summary>
    public static StepResult End(Job job, StepInput input)
    {
        var done = StepResult.Done() with { Job = job with { Work = null } };
        if (
            job.Work is not { } work
            || input.ResultOf(work) is { State: not WorkState.Running }
            || (MayLeaveBehind(work, input) && input.Waited > UnresponsiveTimeout && !input.IsResponsive(work.Node))
        )
        {
            return done;
        }

        var name = input.State.Nodes.Find(work.Node)?.Name ?? work.Node.Value;
        if (work.Action == JobWork.Reboot)
        {
            return StepResult.Wait($"waiting until {name} is back from its reboot");
        }

        return StepResult.Wait(
            work.Stop
                ? $"stopping the command on {name}"
                : $"waiting for the command on {name} to exit; 'pryvd job cancel {job.Id} --now' stops it"
        );
    }

    private static bool MayLeaveBehind(JobWork work, StepInput input) =>
        work.Stop || (work.Action is not (JobWork.Run or JobWork.Reboot) && JobPreemption.IsNodeDown(input.State, work.Node));
}
