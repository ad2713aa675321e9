using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>Helpers for steps that work on a user's data through the component's hooks.</summary>
internal static class UserSteps
{
    private static readonly JobField<long?> Tries = JobField.OptionalInteger("tries");

    /// <summary>Number of retries for a job step that must succeed.</summary>
    private const int MaxRetries = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Waits until another job has finished deleting the user's old data from an instance. Data copied into the instance before
    /// then would be deleted too.
    /// </summary>
    /// <returns>Null if no old copy of the user's data is waiting to be deleted.</returns>
    public static StepResult? WaitForOldCopyDeletion(Job job, StepInput input, InstanceId instance, string key)
    {
        var copy = UserEvent.CopyOf(instance, key);
        return
            job.Work is null
            && input.State.Jobs.Values.FirstOrDefault(other => other.IsOpen && other.Subjects.Contains(copy)) is { } first
            ? StepResult.Wait($"waiting until job {first.Id} has deleted the user's old data in {instance}")
            : null;
    }

    /// <summary>
    /// Stops the job's running task if that task is of the given kind. Returns null if no such task is running.
    /// </summary>
    public static StepResult? StopWork(Job job, StepInput input, string action)
    {
        if (job.Work is not { } work || work.Action != action)
        {
            return null;
        }

        if (!work.Stop)
        {
            return StepResult.Wait(job.Message) with { Job = job with { Work = work with { Stop = true } } };
        }

        return WorkStep.End(job, input) is { Outcome: StepOutcome.Wait } wait
            ? wait with
            {
                Message = job.Message,
            }
            : StepResult.Wait(job.Message) with
            {
                Job = job with { Work = null },
            };
    }

    /// <summary>A rollback cannot halt, so it continues to retry.</summary>
    public static bool HasUsedAllRetries(Job job) => job.State == JobState.Cancelling && job.Get(Tries) >= MaxRetries;

    /// <summary>Runs a hook with retries until it succeeds. Does nothing if the component does not define the hook.</summary>
    public static StepResult RunRequired(Job job, StepInput input, string hook, InstanceId instance) =>
        input.State.Running.Assignments.ServingOf(instance) is { } assignment && assignment.Spec.Hooks.ContainsKey(hook)
            ? RunRequired(
                job,
                input,
                new JobWork
                {
                    Node = assignment.Node,
                    Action = JobWork.UserHook,
                    Arguments = new() { Hook = hook, Instances = [instance] },
                },
                $"the hook {hook} of {instance}"
            )
            : StepResult.Done(job.Message) with
            {
                Job = job with { Work = null },
            };

    /// <summary>
    /// Runs a task that must succeed, retrying on failure. After the last retry the job halts and waits for an operator. A task
    /// on a removed node counts as done.
    /// </summary>
    public static StepResult RunRequired(Job job, StepInput input, JobWork task, string description)
    {
        if (input.IsRemoved(task.Node))
        {
            return StepResult.Done(job.Message) with { Job = job with { Work = null } };
        }

        if (job.Work is { } work && work.Node != task.Node)
        {
            // The instance has failed over to another node. Discard the task on its previous node, which may never answer.
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        var result = WorkStep.Do(job, input, task, description, TimeSpan.MaxValue);
        var tries = job.Get(Tries) ?? 0;
        return result.Outcome switch
        {
            StepOutcome.Done => result with { Job = result.Job!.With(Tries, null), Message = job.Message },
            StepOutcome.Halt when tries >= MaxRetries && job.State == JobState.Running => result with
            {
                Job = job.With(Tries, null),
            },
            StepOutcome.Halt when input.Waited < RetryDelay => StepResult.Wait(result.Message),
            StepOutcome.Halt => StepResult.Wait(result.Message) with { Job = (job with { Work = null }).With(Tries, tries + 1) },
            _ => result,
        };
    }
}
