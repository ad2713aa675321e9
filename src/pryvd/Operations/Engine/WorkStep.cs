using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// The part of a step that runs on a node. The work is assigned once and awaited. After a failure it is assigned again only if an
/// operator retries.
/// </summary>
internal static class WorkStep
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <param name="task">The work for the node.</param>
    /// <param name="what">Describes the work in messages, such as "the command".</param>
    public static StepResult Do(Job job, StepInput input, JobWork task, string what, TimeSpan most)
    {
        var name = input.State.Nodes.Find(task.Node)?.Name ?? task.Node.Value;
        var doing = StepResult.Wait($"waiting for {what} on {name}");
        if (job.Work is not { } work)
        {
            return doing with { Job = job with { Work = task } };
        }

        var result = input.ResultOf(work);
        var hasFailed = result is { State: WorkState.Failed or WorkState.Lost };
        if (result is { State: WorkState.Done })
        {
            return StepResult.Done() with { Job = job with { Work = null } };
        }

        if (job[JobRules.Again].Length > 0)
        {
            return doing with { Job = (job with { Work = hasFailed ? null : work }).With(JobRules.Again, "") };
        }

        if (hasFailed)
        {
            return new StepResult(StepTurn.Halt, $"{what} on {name} {(result!.State == WorkState.Failed ? "failed" : "may have failed")}: {result.Detail}");
        }

        if (input.Waited > most)
        {
            return new StepResult(StepTurn.Halt, $"{what} on {name} did not finish within {most.TotalMinutes:0} minutes{(input.Hears(work.Node) ? "" : $", and {name} does not answer")}");
        }

        return result is { Detail.Length: > 0 } ? StepResult.Wait($"{doing.Message}: {result.Detail}") : doing;
    }

    /// <summary>
    /// Like <see cref="End"/>, but stops a running copy instead of waiting for it. The node deletes the partial copy when the job
    /// has finished.
    /// </summary>
    public static StepResult Stop(Job job, StepInput input) => job.Work is { Stop: false } work
        ? StepResult.Wait("stopping the copy") with { Job = job with { Work = work with { Stop = true } } }
        : End(job, input);

    /// <summary>
    /// Waits for the work to finish, so that a cancelled job leaves nothing running. After a request to stop now, an unresponsive
    /// node is not waited for.
    /// </summary>
    public static StepResult End(Job job, StepInput input)
    {
        var done = StepResult.Done() with { Job = job with { Work = null } };
        if (job.Work is not { } work || input.ResultOf(work) is { State: not WorkState.Running } || (work.Stop && input.Waited > Patience && !input.Hears(work.Node)))
        {
            return done;
        }

        var name = input.State.Nodes.Find(work.Node)?.Name ?? work.Node.Value;
        if (work.Action == JobWork.Reboot)
        {
            return StepResult.Wait($"waiting until {name} is back from its reboot");
        }

        return StepResult.Wait(work.Stop
            ? $"stopping the command on {name}"
            : $"waiting for the command on {name} to exit; 'pryvd job cancel {job.Id} --now' stops it");
    }
}
