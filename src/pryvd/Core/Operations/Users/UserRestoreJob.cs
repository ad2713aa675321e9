using System.Collections.Immutable;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Restores a user's data from a backup, using the component's hooks. The backup is fetched completely before anything is
/// changed. The user's writes are then frozen while the current data is backed up and replaced. If the user had been removed, the
/// job adds the user to the cluster again.
/// </summary>
public static class UserRestoreJob
{
    private const string Name = "user-restore";
    private static readonly JobField<string> UserText = JobField.Text("user");
    private static readonly JobField<InstanceId?> Home = JobField.Instance("home");
    private static readonly JobField<string> Copy = JobField.Text("copy");
    private static readonly JobField<bool> IsNew = JobField.Flag("new");

    /// <summary>The result message for the operator.</summary>
    private static readonly JobField<string> Result = JobField.Text("result");

    public static readonly JobKind Kind = new(
        Name,
        [new("fetch", Fetch, WorkStep.Stop), new("put", Import, RollBack), new("thaw", Thaw, IsFinal: true)]
    );

    /// <summary>A job that only verifies that a backup can be restored.</summary>
    public static readonly JobKind Verification = new("user-verify", [new("fetch", Fetch, WorkStep.Stop)]);

    /// <param name="home">The instance that has or will have the user's data.</param>
    /// <param name="copy">Id of the backup.</param>
    /// <param name="isNew">True if the user is not registered in the cluster yet.</param>
    /// <param name="isTest">True to only verify the backup.</param>
    public static Job Create(UserName user, InstanceId home, string copy, bool isNew, bool isTest) =>
        new Job
        {
            Kind = (isTest ? Verification : Kind).Name,

            // Lock the instance too, so that it cannot move during the restore. The fetched backup is stored on the instance's
            // current node.
            Subjects = [UserEvent.SubjectOf(home.Component, user.Key), JobRules.SubjectOf(home)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(UserText, user.Text)
            .With(Home, home)
            .With(Copy, copy)
            .With(IsNew, isNew);

    /// <summary>Returns the parameters of a user restore job, or null for other jobs.</summary>
    public static UserMove? Read(Job job) =>
        job.Kind == Name || job.Kind == Verification.Name
            ? new UserMove(job.Get(UserText), HomeOf(job), HomeOf(job), "", IsFinalPass: false)
            : null;

    /// <summary>Id of the backup.</summary>
    public static string CopyOf(Job job) => job.Get(Copy);

    /// <summary>
    /// True if the user being restored is not registered in the cluster. The application may then have no existing data for this
    /// user.
    /// </summary>
    public static bool MayHaveNoData(Job job) => job.Get(IsNew);

    private static StepResult Fetch(Job job, StepInput input)
    {
        var description = $"backup {job.Get(Copy)[..8]} of {job.Get(UserText)}";
        var result = UserSteps.WaitForOldCopyDeletion(job, input, HomeOf(job), KeyOf(job))
            ?? RunOnHomeNode(job, input, JobWork.UserFetch, description);
        return result.Outcome == StepOutcome.Done ? result with { Message = $"{description} is complete" } : result;
    }

    private static StepResult Import(Job job, StepInput input)
    {
        var result = RunOnHomeNode(job, input, JobWork.UserPut, $"the data of {job.Get(UserText)}");
        if (result.Outcome != StepOutcome.Done)
        {
            return result;
        }

        var home = input.State.Running.Assignments.ServingOf(HomeOf(job))!;
        if (input.HomeOf(home.Instance.Component, KeyOf(job)) is { } known && known != HomeOf(job))
        {
            return StepResult.RollBack($"{job.Get(UserText)} was assigned to {known} in the meantime");
        }

        var done = result.Job!.With(
            Result,
            $"{job.Get(UserText)} was restored from backup {job.Get(Copy)[..8]} in "
                + $"{HomeOf(job)}{input.ResultOf(job.Work!)!.Detail}"
        );
        return MayHaveNoData(job) && input.HomeOf(home.Instance.Component, KeyOf(job)) is null
            ? result with
            {
                Job = done,
                Users =
                [
                    new UserHomeChange(KeyOf(job), HomeOf(job), home.Generation, HomeOf(job), home.Generation)
                    {
                        NewName = job.Get(UserText),
                    },
                ],
            }
            : result with
            {
                Job = done,
            };
    }

    private static StepResult Thaw(Job job, StepInput input)
    {
        var result = UserSteps.RunRequired(job, input, HookNames.Thaw, HomeOf(job));
        return result.Outcome == StepOutcome.Done ? result with { Message = job.Get(Result) } : result;
    }

    /// <summary>Runs a task on the node of the instance that stores the user's data. Any failure rolls the job back.</summary>
    private static StepResult RunOnHomeNode(Job job, StepInput input, string action, string description)
    {
        if (
            input.State.Running.Assignments.ServingOf(HomeOf(job)) is not { Wanted: true } assignment
            || (job.Work is { } work && work.Node != assignment.Node)
        )
        {
            return StepResult.RollBack($"{job.Get(Home)} was stopped or moved in the meantime");
        }

        var result = WorkStep.Do(
            job,
            input,
            new JobWork { Node = assignment.Node, Action = action },
            description,
            TimeSpan.MaxValue
        );
        return result.Outcome == StepOutcome.Halt
            ? StepResult.RollBack($"{result.Message}; {job.Get(UserText)} has the same data as before")
            : result;
    }

    private static StepResult RollBack(Job job, StepInput input) =>
        UserSteps.StopWork(job, input, JobWork.UserPut)
        ?? (
            input.State.Running.Assignments.ServingOf(HomeOf(job)) is not { } assignment
                ? StepResult.Done(job.Message)
                : UserSteps.RunRequired(
                    job,
                    input,
                    new JobWork { Node = assignment.Node, Action = JobWork.UserBack },
                    $"the previous data of {job.Get(UserText)}"
                )
        );

    private static InstanceId HomeOf(Job job) =>
        job.Get(Home) ?? throw new FormatException($"job {job.Id} does not specify an instance");

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);
}
