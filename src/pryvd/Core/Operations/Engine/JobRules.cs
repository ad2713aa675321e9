using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Advances jobs from step to step. A job keeps all of its progress in its replicated record, so a new leader can continue it.
/// </summary>
public static class JobRules
{
    /// <summary>A flag that is set when an operator approves the job. The step that asked for approval clears the flag.</summary>
    public static readonly JobField<bool> Approved = JobField.Flag("approved");

    /// <summary>Set when an operator resumes a halted job, so that the failed step is retried.</summary>
    public static readonly JobField<bool> Retry = JobField.Flag("again");

    public static readonly IReadOnlyList<JobKind> Kinds =
    [
        DrainJob.Kind,
        RollJob.Kind,
        MaintenanceJob.Kind,
        RotateKeysJob.Kind,
        MoveJob.Kind,
        RehomeJob.Kind,
        FailoverJob.Kind,
        SwitchoverJob.Kind,
        DrillJob.Kind,
        RebalanceJob.Kind,
        UserMoveJob.Kind,
        UserTakeoverJob.Kind,
        UserEraseJob.Kind,
        BackupJob.Kind,
        RestoreJob.Kind,
        RestoreJob.Verification,
        CloneJob.Kind,
        RehearsalJob.Kind,
        RestoreTestJob.Kind,
        UserRestoreJob.Kind,
        UserRestoreJob.Verification,
    ];

    /// <summary>The error message of the failed step, stored while the job rolls back.</summary>
    private static readonly JobField<string> Failure = JobField.Text("failure");

    private const string InstanceSubject = "instance/";

    /// <summary>Returns the initial record of a new job, including the result of its first step.</summary>
    public static JobChange Start(Job job, StepInput input) => Next(job, input) ?? new JobChange(job, []);

    /// <summary>Evaluates the job's current step and returns the change to apply, or null if nothing changes.</summary>
    public static JobChange? Next(Job job, StepInput input)
    {
        if (MaintenanceChildren.Interrupt(job, input) is { } ended)
        {
            return new JobChange(ended, []);
        }

        if (job.State == JobState.Halted && IsLost(job, input))
        {
            // The instance's node was removed from the cluster, so the job can only end. End it without waiting for an operator's
            // approval.
            return Next(Approve(job), input) is { Job.IsOpen: false } end ? end : null;
        }

        if (
            job.State == JobState.Running
            && DrainMoves.IsOrphaned(input.State, job)
            && Cancel(job, stopNow: true) is { } cancelled
        )
        {
            return new JobChange(cancelled, []);
        }

        if (
            job.State == JobState.Running
            && (DrillHandovers.Interrupt(input.State, job) ?? BalanceJobs.Interrupt(input.State, job)) is { } interrupted
        )
        {
            return new JobChange(interrupted, []);
        }

        if (
            job.State is not (JobState.Running or JobState.Cancelling)
            || input.State.Jobs.Values.Any(other => other.IsOpen && other.Get(Job.YieldedTo) == job.Id)
        )
        {
            return null;
        }

        if (
            Kinds.FirstOrDefault(kind => kind.Name == job.Kind) is not { } kind
            || IndexOf(kind, job.Step) is not (>= 0 and var stepIndex)
        )
        {
            return ChangeIfDifferent(
                job,
                StepResult.Wait(
                    $"the leader's version of pryvd does not support step {job.Step} of a {job.Kind} job; waiting for a "
                        + "leader with a newer version"
                )
            );
        }

        var change = job.State == JobState.Running ? Forward(kind, stepIndex, job, input) : Backward(kind, stepIndex, job, input);
        if (change?.Job.Work is { Id: "" } work)
        {
            var isTyped = input.State.Cluster?.ClusterVersion >= Commands.FeatureVersions.TypedWork;
            change = change with
            {
                Job = change.Job with { Work = isTyped ? work with { Arguments = work.Arguments } : WorkText.ToText(work) },
            };
        }

        return change is not null && RepositoryDamage.FindKey(job, input) is { } damage
            ? change with
            {
                Saved = [.. change.Saved, damage],
            }
            : change;
    }

    /// <summary>Starts the rollback. Steps are undone one at a time, in reverse order.</summary>
    /// <param name="stopNow">True to stop a command that is running for the job, false to wait for it.</param>
    /// <returns>Null if the job is at a step that cannot be rolled back.</returns>
    public static Job? Cancel(Job job, bool stopNow) =>
        Kinds.FirstOrDefault(kind => kind.Name == job.Kind)?.Steps.Any(step => step.Name == job.Step && step.IsFinal) == true
            ? null
            : job with
            {
                State = JobState.Cancelling,
                Message = "",
                Work = job.Work is { } work ? work with { Stop = work.Stop || stopNow } : null,
            };

    /// <summary>Resumes a job that is waiting for an operator. A failed step is retried.</summary>
    public static Job Approve(Job job) =>
        job.With(job.State == JobState.Halted ? Retry : Approved, true) with
        {
            State = JobState.Running,
            Message = "",
        };

    /// <summary>Returns the name of the lock that a job takes on an instance.</summary>
    public static string SubjectOf(InstanceId instance) => $"{InstanceSubject}{instance}";

    /// <summary>
    /// Returns the instance that a job's lock applies to, or null if the lock is for something else, such as a user.
    /// </summary>
    public static InstanceId? InstanceOf(string subject) =>
        subject.StartsWith(InstanceSubject, StringComparison.Ordinal)
        && InstanceId.TryParse(subject[InstanceSubject.Length..], out var instance)
            ? instance
            : null;

    /// <summary>Returns the open job that holds the lock on the instance, or null. At most one job can hold the lock.</summary>
    public static Job? OpenJobOn(ClusterState state, InstanceId instance)
    {
        var subject = SubjectOf(instance);
        return state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Subjects.Contains(subject));
    }

    /// <summary>
    /// Returns the job as it is after an operator cancels it, or null if it has reached a step that cannot be undone and can
    /// still finish that step.
    /// </summary>
    /// <param name="stopNow">Whether a running command is stopped instead of awaited.</param>
    public static Job? Cancel(ClusterState state, Job job, bool stopNow)
    {
        if (job.State != JobState.Cancelling)
        {
            return Cancel(job, stopNow) ?? JobPreemption.Abandon(state, job) ?? GiveUp(job);
        }

        if (!stopNow)
        {
            return job;
        }

        return JobPreemption.Abandon(state, job)
            ?? GiveUp(job)
            ?? (job.Work is null or { Stop: true } ? job : Cancel(job, stopNow));
    }

    /// <summary>Whether the job has halted, or a step of its rollback has failed in many attempts.</summary>
    internal static bool KeepsFailing(Job job) => job.State == JobState.Halted || UserSteps.HasUsedAllRetries(job);

    /// <summary>
    /// Returns the instances that are locked by a job, with that job. Nothing else may start, stop or move them.
    /// </summary>
    public static IReadOnlyDictionary<InstanceId, Job> LockedInstances(ClusterState state) =>
        state
            .Jobs.Values.Where(job => job is { IsOpen: true, State: not JobState.Cancelling })
            .SelectMany(
                job =>
                    Kinds
                        .FirstOrDefault(kind => kind.Name == job.Kind)
                        ?.Steps.FirstOrDefault(step => step.Name == job.Step)
                        ?.LockedSubjects(job)
                    ?? [],
                (job, subject) => (Instance: InstanceOf(subject), Job: job)
            )
            .Where(locked => locked.Instance is not null)
            .ToDictionary(locked => locked.Instance!.Value, locked => locked.Job);

    /// <summary>Returns the instances that the budget has allowed the job to stop, and that may still look healthy.</summary>
    internal static IEnumerable<InstanceId> InstancesToStop(ClusterState state, Job job)
    {
        if (!job.IsOpen)
        {
            return [];
        }

        if (job.Work is { Action: JobWork.Reboot } or { Action: JobWork.Patch, Arguments.Mode: WorkMode.OnDrainedNode })
        {
            return state.Running.Assignments.On(job.Work.Node).Select(assignment => assignment.Instance);
        }

        var step = Kinds.FirstOrDefault(kind => kind.Name == job.Kind)?.Steps.FirstOrDefault(step => step.Name == job.Step);
        return step is { StopsInstance: true } && InstanceOf(job.Subjects[0]) is { } instance ? [instance] : [];
    }

    /// <summary>Ends a job whose step may never succeed, so that it frees its subjects. Returns null for other jobs.</summary>
    private static Job? GiveUp(Job job) =>
        KeepsFailing(job)
            ? job with
            {
                State = JobState.Cancelled,
                Work = null,
                Message = Clip.AtWord(
                    $"the step {job.Step} was given up, and nothing more was undone: {job.Message}",
                    Job.MaxMessage
                ),
            }
            : null;

    /// <summary>Whether one of the job's instances was on a node that has been removed from the cluster.</summary>
    private static bool IsLost(Job job, StepInput input) =>
        job
            .Subjects.Select(InstanceOf)
            .OfType<InstanceId>()
            .Select(input.State.Running.Assignments.Find)
            .OfType<Assignment>()
            .Any(assignment => input.IsRemoved(assignment.Node));

    private static JobChange? Forward(JobKind kind, int stepIndex, Job job, StepInput input)
    {
        var result = kind.Steps[stepIndex].Do(job, input);
        var next = result.Job ?? job;
        return result.Outcome switch
        {
            StepOutcome.Done when NextStepName(kind, stepIndex, result) is { } step => StartNextStep(
                next.With(Retry, false) with
                {
                    Step = step,
                    Message = result.Message,
                },
                result,
                input
            ),
            StepOutcome.Done or StepOutcome.End => Change(
                next with
                {
                    State = JobState.Done,
                    Message = result.Message,
                    Work = null,
                },
                result
            ),
            StepOutcome.AwaitApproval => new JobChange(next with { State = JobState.Waiting, Message = result.Message }, []),
            StepOutcome.HandOver => new JobChange(job, []) { NeedsOtherLeader = true },
            StepOutcome.Halt => new JobChange(next with { State = JobState.Halted, Message = result.Message }, []),
            StepOutcome.RollBack => new JobChange(
                next.With(Failure, Clip.AtWord(result.Message, Job.MaxMessage)) with
                {
                    State = JobState.Cancelling,
                    Message = result.Message,
                },
                []
            ),
            StepOutcome.Fail => Change(next with { State = JobState.Failed, Message = result.Message, Work = null }, result),
            _ => ChangeIfDifferent(next, result),
        };
    }

    /// <summary>
    /// Starts the job's next step right away, in the same transaction. If the finished step changed nodes, instances or users,
    /// the next step instead waits until those changes are applied.
    /// </summary>
    private static JobChange StartNextStep(Job job, StepResult result, StepInput input) =>
        result.Nodes.Count + result.Instances.Count + result.Users.Count == 0
        && Next(job, input with { Waited = TimeSpan.Zero }) is { NeedsOtherLeader: false } more
            ? more with
            {
                Saved = [.. result.Saved, .. more.Saved],
            }
            : Change(job, result);

    private static JobChange? Backward(JobKind kind, int stepIndex, Job job, StepInput input)
    {
        var result = kind.Steps[stepIndex].Undo?.Invoke(job, input) ?? StepResult.Done();
        var next = result.Job ?? job;
        if (result.Outcome == StepOutcome.Wait)
        {
            return ChangeIfDifferent(next, result);
        }

        if (stepIndex > 0)
        {
            return Change(next with { Step = kind.Steps[stepIndex - 1].Name, Message = job.Get(Failure) }, result);
        }

        return job.Get(Failure).Length > 0
            ? Change(next.With(Failure, "") with { State = JobState.Failed, Message = job.Get(Failure), Work = null }, result)
            : Change(next with { State = JobState.Cancelled, Message = result.Message, Work = null }, result);
    }

    private static string? NextStepName(JobKind kind, int stepIndex, StepResult result) =>
        result.NextStep ?? (stepIndex + 1 < kind.Steps.Count ? kind.Steps[stepIndex + 1].Name : null);

    private static JobChange Change(Job job, StepResult result) =>
        new(job, [.. result.Nodes])
        {
            Instances = [.. result.Instances],
            Users = [.. result.Users],
            Saved = result.Saved,
            SavedDataMs = result.SavedDataMs,
            CloneChange = result.CloneChange,
            Deploy = result.Deploy,
        };

    /// <summary>
    /// Returns what to record for a job whose current step is still running, or null if the step has changed nothing.
    /// </summary>
    private static JobChange? ChangeIfDifferent(Job job, StepResult result) =>
        result.Job is not null
        || result.Nodes.Count + result.Instances.Count + result.Users.Count > 0
        || Clip.AtWord(result.Message, Job.MaxMessage) != job.Message
            ? Change(job with { Message = result.Message }, result)
            : null;

    private static int IndexOf(JobKind kind, string step) => kind.Steps.Select(item => item.Name).ToList().IndexOf(step);
}

/// <summary>A kind of job, defined as a short list of steps. Each kind has its own source file.</summary>
public sealed record JobKind(string Name, IReadOnlyList<JobStep> Steps);

/// <summary>
/// One step of a job. Its Do and Undo functions are called repeatedly until they report completion, possibly by a newly elected
/// leader. They must therefore be idempotent and depend only on the job and the cluster state.
/// </summary>
/// <param name="Name">The name that <c>job show</c> prints.</param>
/// <param name="Do">Performs the step.</param>
/// <param name="Undo">Undoes the step, even if it was only partly done. Null if there is nothing to undo.</param>
/// <param name="IsFinal">From this step on, the job cannot be cancelled.</param>
/// <param name="LocksSubjects">During this step, nothing else may start, stop or move the job's instances.</param>
public sealed record JobStep(
    string Name,
    Func<Job, StepInput, StepResult> Do,
    Func<Job, StepInput, StepResult>? Undo = null,
    bool IsFinal = false,
    bool LocksSubjects = false
)
{
    /// <summary>During this step, the job's first instance counts against the budget of its component.</summary>
    internal bool StopsInstance { get; init; }

    /// <summary>Returns the subjects that a step without <see cref="LocksSubjects"/> locks.</summary>
    internal Func<Job, IEnumerable<string>> Locks { get; init; } = _ => [];

    public IEnumerable<string> LockedSubjects(Job job) => LocksSubjects ? job.Subjects : Locks(job);
}
