using Pryvd.Commands;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Resumes writes for individual users after a failover, by running the 'thaw' hook. This is needed if a job had frozen a user's
/// writes when the standby copy was last synced.
/// </summary>
public static class FrozenUsers
{
    private static readonly JobField<string> User = JobField.Text("thaw_user");

    /// <summary>
    /// Tracks how far the failover has got in resuming users' frozen writes. The value is the id of the job that froze the most
    /// recently resumed user.
    /// </summary>
    private static readonly JobField<long> DoneUpTo = JobField.Integer("thawed_job");

    /// <summary>Returns the user for whom a failover job is running the 'thaw' hook, or null if there is none.</summary>
    public static UserMove? Read(Job job) =>
        job.Get(User).Length == 0
            ? null
            : new UserMove(job.Get(User), MoveJob.InstanceOf(job), MoveJob.InstanceOf(job), "", IsFinalPass: false);

    /// <summary>
    /// Advances the failover job by running the 'thaw' hook for the next user whose writes are frozen. Returns null when no such
    /// user remains.
    /// </summary>
    public static StepResult? Thaw(Job failover, StepInput input, Assignment assignment, long standbyMs)
    {
        if (CommandVersions.FindNodeBehind(input.State, CommandVersions.Fifth) is not null)
        {
            return null;
        }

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

        // Skip a user who is locked by an open job, because that job runs the 'thaw' hook itself.
        var (component, key) = (assignment.Instance.Component, UserEvent.KeyOf(job.Subjects[0]));
        var subject = UserEvent.SubjectOf(component, key);
        return UserOf(job)!.From.Component == component
            && input.HomeOf(component, key) == assignment.Instance
            && !input.State.Jobs.Values.Any(other => other.IsOpen && other.Subjects.Contains(subject));
    }

    private static UserMove? UserOf(Job job) => UserMoveJob.Read(job) ?? UserRestoreJob.Read(job);
}
