using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Keeps the restore jobs for the files and the databases of one project in step. Otherwise a restored database could accept
/// writes whose files are replaced later, or one half of the project could be restored without the other.
/// </summary>
internal static class RestoreSiblings
{
    /// <summary>Returns null when all other jobs have their data, and otherwise what the job does instead of continuing.</summary>
    public static StepResult? AwaitDownloads(Job job, StepInput input) =>
        Await(job, input, "has its data", other =>
            other.Step != RestoreJob.FetchStep || (other.Work is { } work && input.ResultOf(work)?.State == WorkState.Done)
        );

    /// <summary>Returns null when the instances of all other jobs have stopped.</summary>
    public static StepResult? AwaitStops(Job job, StepInput input) =>
        Await(job, input, "has stopped its project", other => other.Step switch
            {
                RestoreJob.FetchStep => false,
                RestoreJob.StopStep => RestoreJob
                    .CopiesOf(other, input)
                    .TrueForAll(copy => !copy.Wanted && input.HasStopped(copy)),
                _ => true,
            });

    public static List<Job> DatabaseJobs(Job job, StepInput input) =>
        OtherJobs(job, input)
            .FindAll(other =>
                input.State.Running.Components.GetValueOrDefault(ComponentOf(other))?.Spec.Kind == MemberKind.Database
            );

    private static StepResult? Await(Job job, StepInput input, string goal, Predicate<Job> isReady)
    {
        var others = OtherJobs(job, input);
        if (others.Find(RestoreJob.IsUndone) is { } undone)
        {
            return StepResult.RollBack($"job {undone.Id} did not restore the project's other data, so nothing was changed");
        }

        return others.Find(other => !isReady(other)) is { } slower
            ? StepResult.Wait($"waiting until job {slower.Id} {goal}")
            : null;
    }

    /// <summary>One command starts all jobs of a restore, so they have the same start time.</summary>
    private static List<Job> OtherJobs(Job job, StepInput input)
    {
        var (running, own) = (input.State.Running, ComponentOf(job));
        return
        [
            .. input.State.Jobs.Values.Where(other =>
                job.Kind == RestoreJob.Kind.Name
                && (other.Kind, other.StartedMs, other.Cause) == (job.Kind, job.StartedMs, job.Cause)
                && ComponentOf(other) != own
                && Project.NameOf(running, ComponentOf(other)) == Project.NameOf(running, own)
            ),
        ];
    }

    private static string ComponentOf(Job job) => MoveJob.InstanceOf(job).Component;
}
