using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Runs the 'thaw' hook after a failover for each user whose writes were frozen when the standby copy was taken.
/// </summary>
public static class FrozenUsers
{
    private static readonly JobField<string> User = JobField.Text("thaw_user");

    /// <summary>
    /// After a failover, users whose writes were frozen are unfrozen one at a time. This field tracks the progress: it holds the
    /// id of the job that had frozen the last user handled.
    /// </summary>
    private static readonly JobField<long> DoneUpTo = JobField.Integer("thawed_job");

    /// <summary>Returns the user whose frozen writes the failover job is currently resuming, or null.</summary>
    public static UserMove? Read(Job job) =>
        job.Get(User).Length == 0
            ? null
            : new UserMove(job.Get(User), MoveJob.InstanceOf(job), MoveJob.InstanceOf(job), "", IsFinalPass: false);

    /// <summary>
    /// After a failover, runs the 'thaw' hook for the next user whose writes are still blocked. Returns null when no such user
    /// remains.
    /// </summary>
    public static StepResult? Thaw(Job failover, StepInput input, Assignment assignment, long standbyMs)
    {
        var doneUpTo = failover.Get(DoneUpTo);
        var earlier = input.State.Jobs.Values.FirstOrDefault(job =>
            job.Id > doneUpTo && MayHaveFrozen(job, input, assignment, standbyMs)
        );
        if (earlier is null)
        {
            return null;
        }

        var result = UserSteps.RunRequired(
            failover.With(User, UserOf(earlier)!.User),
            input,
            HookNames.Thaw,
            assignment.Instance
        );
        if (result.Outcome != StepOutcome.Done)
        {
            return result;
        }

        var next = result.Job!.With(User, "").With(DoneUpTo, earlier.Id);
        return StepResult.Wait(failover.Message) with { Job = next };
    }

    private static bool MayHaveFrozen(Job job, StepInput input, Assignment assignment, long standbyMs)
    {
        if (UserOf(job) is null || job.StartedMs > standbyMs || (!job.IsOpen && job.ChangedMs < standbyMs))
        {
            return false;
        }

        // Skip a user that an unfinished job is working on, because that job resumes the user's writes itself.
        var (component, key) = (assignment.Instance.Component, UserEvent.KeyOf(job.Subjects[0]));
        var subject = UserEvent.SubjectOf(component, key);
        return UserOf(job)!.From.Component == component
            && input.HomeOf(component, key) == assignment.Instance
            && !input.State.Jobs.Values.Any(other => other.IsOpen && other.Subjects.Contains(subject));
    }

    private static UserMove? UserOf(Job job) => UserMoveJob.Read(job) ?? UserRestoreJob.Read(job);
}
