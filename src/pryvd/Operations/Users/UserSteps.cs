using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>Parts of steps that work on a user's data by the hooks of the component.</summary>
internal static class UserSteps
{
    private const string Tries = "tries";

    /// <summary>How often something is tried again that has to succeed.</summary>
    private const int MostTries = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);

    /// <summary>Waits while another job has yet to delete what an instance has of the user from before: what came meanwhile would be deleted with it.</summary>
    /// <returns>Null when nothing is in the way.</returns>
    public static StepResult? Former(Job job, StepInput input, InstanceId instance, string key)
    {
        var copy = UserEvent.CopyOf(instance, key);
        return job.Work is null && input.State.Jobs.Values.FirstOrDefault(other => other.IsOpen && other.Subjects.Contains(copy)) is { } first
            ? StepResult.Wait($"waits until job {first.Id} has deleted the former copy in {instance}")
            : null;
    }

    /// <summary>Ends work of this kind; null when none is under way.</summary>
    public static StepResult? Stopped(Job job, StepInput input, string action) => job.Work is not { } work || work.Action != action ? null
        : !work.Stop ? StepResult.Wait(job.Message) with { Job = job with { Work = work with { Stop = true } } }
        : WorkStep.End(job, input) is { Turn: StepTurn.Wait } wait ? wait with { Message = job.Message }
        : StepResult.Wait(job.Message) with { Job = job with { Work = null } };

    /// <summary>A hook that has to succeed, where the component has it.</summary>
    public static StepResult Must(Job job, StepInput input, string hook, InstanceId instance) =>
        input.State.Running.Assignments.ServingOf(instance) is { } held && held.Spec.Hooks.ContainsKey(hook)
            ? Must(job, input, new JobWork { Node = held.Node, Action = JobWork.UserHook, Command = $"{hook} {instance}" }, $"the hook {hook} of {instance}")
            : StepResult.Done(job.Message) with { Job = job with { Work = null } };

    /// <summary>Work that has to succeed. It is tried again, and in the end a person is asked for. On a node that was taken out of the cluster nothing is left to do.</summary>
    public static StepResult Must(Job job, StepInput input, JobWork task, string what)
    {
        if (input.IsGone(task.Node))
        {
            return StepResult.Done(job.Message) with { Job = job with { Work = null } };
        }

        if (job.Work is { } work && work.Node != task.Node)
        {
            // The instance has failed over, and its previous node may never answer.
            return StepResult.Wait(job.Message) with { Job = job with { Work = null } };
        }

        var result = WorkStep.Do(job, input, task, what, TimeSpan.MaxValue);
        var tries = int.TryParse(job[Tries], CultureInfo.InvariantCulture, out var number) ? number : 0;
        return result.Turn == StepTurn.Done ? result with { Job = result.Job!.With(Tries, ""), Message = job.Message }
            : result.Turn != StepTurn.Halt ? result
            : tries >= MostTries && job.State == JobState.Running ? result with { Job = job.With(Tries, "") }
            : input.Waited < Pause ? StepResult.Wait(result.Message)
            : StepResult.Wait(result.Message) with { Job = (job with { Work = null }).With(Tries, (tries + 1).ToString(CultureInfo.InvariantCulture)) };
    }
}
