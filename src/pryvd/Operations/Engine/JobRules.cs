using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Takes jobs from step to step. Everything that a job does is a change of its record, so it does not matter which leader makes the next one.</summary>
public static class JobRules
{
    /// <summary>A value that a person's approval sets; the step that asked for it removes it.</summary>
    public const string Approved = "approved";

    /// <summary>A value that is set when a person lets a job go on that had halted: what failed is tried again.</summary>
    public const string Again = "again";

    public static readonly IReadOnlyList<JobKind> Kinds = [DrainJob.Kind, RollJob.Kind, MoveJob.Kind, RehomeJob.Kind, FailoverJob.Kind, SwitchoverJob.Kind, UserMoveJob.Kind, UserEraseJob.Kind, BackupJob.Kind, RestoreJob.Kind, RestoreJob.Verification, UserRestoreJob.Kind, UserRestoreJob.Verification];

    /// <summary>A value with the reason of a job that takes back what it did because a step failed.</summary>
    private const string Failure = "failure";

    private const string InstanceSubject = "instance/";

    /// <summary>The first record of a job. Its first step is taken with it.</summary>
    public static JobChange Start(Job job, StepInput input) => Next(job, input) ?? new JobChange(job, []);

    /// <summary>The next change, or null while there is nothing to change.</summary>
    public static JobChange? Next(Job job, StepInput input)
    {
        if (job.State == JobState.Halted && IsLost(job, input))
        {
            // A person can do no more for it than to let it end.
            return Next(Approve(job), input) is { Job.IsOpen: false } end ? end : null;
        }

        if (job.State is not (JobState.Running or JobState.Cancelling))
        {
            return null;
        }

        if (Kinds.FirstOrDefault(kind => kind.Name == job.Kind) is not { } kind || IndexOf(kind, job.Step) is not (>= 0 and var at))
        {
            return Changed(job, StepResult.Wait($"this leader's version of pryvd does not know the step {job.Step} of a job {job.Kind}; it waits for a newer one"));
        }

        return job.State == JobState.Running ? Forward(kind, at, job, input) : Backward(kind, at, job, input);
    }

    /// <summary>The way back begins; it is gone step by step, as the way on.</summary>
    /// <param name="isNow">Whether a command that runs for it is stopped, or waited for.</param>
    /// <returns>Null when the job is past the step that cannot be taken back.</returns>
    public static Job? Cancel(Job job, bool isNow) =>
        Kinds.FirstOrDefault(kind => kind.Name == job.Kind)?.Steps.Any(step => step.Name == job.Step && step.IsFinal) == true
            ? null
            : job with { State = JobState.Cancelling, Message = "", Work = job.Work is { } work ? work with { Stop = work.Stop || isNow } : null };

    /// <summary>A job that waits for a person goes on. What had failed is tried again.</summary>
    public static Job Approve(Job job) => job.With(job.State == JobState.Halted ? Again : Approved, "yes") with { State = JobState.Running, Message = "" };

    /// <summary>What a job has to itself names an instance so.</summary>
    public static string SubjectOf(InstanceId instance) => $"{InstanceSubject}{instance}";

    /// <summary>The instance that a subject names; null for anything else.</summary>
    public static InstanceId? InstanceOf(string subject) =>
        subject.StartsWith(InstanceSubject, StringComparison.Ordinal) && InstanceId.TryParse(subject[InstanceSubject.Length..], out var instance) ? instance : null;

    /// <summary>The open job that has the instance as a subject. There is at most one.</summary>
    public static Job? OpenJobOn(ClusterState state, InstanceId instance)
    {
        var subject = SubjectOf(instance);
        return state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Subjects.Contains(subject));
    }

    /// <summary>The job after a person has cancelled it; null if it is past the step that cannot be undone.</summary>
    /// <param name="isNow">Whether a running command is stopped instead of awaited.</param>
    public static Job? Cancel(ClusterState state, Job job, bool isNow)
    {
        if (job.State != JobState.Cancelling)
        {
            return Cancel(job, isNow) ?? JobPreemption.Abandon(state, job);
        }

        if (!isNow)
        {
            return job;
        }

        return JobPreemption.Abandon(state, job) ?? (job.Work is null or { Stop: true } ? job : Cancel(job, isNow));
    }

    /// <summary>Instances that nobody else starts, stops or moves now, and the job that holds each.</summary>
    public static IReadOnlyDictionary<InstanceId, Job> Held(ClusterState state) => state.Jobs.Values
        .Where(job => job is { IsOpen: true, State: not JobState.Cancelling })
        .SelectMany(job => Kinds.FirstOrDefault(kind => kind.Name == job.Kind)?.Steps.FirstOrDefault(step => step.Name == job.Step)?.HeldOf(job) ?? [], (job, subject) => (Instance: InstanceOf(subject), Job: job))
        .Where(held => held.Instance is not null)
        .ToDictionary(held => held.Instance!.Value, held => held.Job);

    /// <summary>Whether an instance on which it works was on a node that left the cluster.</summary>
    private static bool IsLost(Job job, StepInput input) =>
        job.Subjects.Select(InstanceOf).OfType<InstanceId>().Select(input.State.Running.Assignments.Find).OfType<Assignment>().Any(held => input.IsGone(held.Node));

    private static JobChange? Forward(JobKind kind, int at, Job job, StepInput input)
    {
        var result = kind.Steps[at].Do(job, input);
        var next = result.Job ?? job;
        return result.Turn switch
        {
            StepTurn.Done when Following(kind, at, result) is { } step => Follow(next.With(Again, "") with { Step = step, Message = result.Message }, result, input),
            StepTurn.Done or StepTurn.End => Change(next with { State = JobState.Done, Message = result.Message, Work = null }, result),
            StepTurn.Ask => new JobChange(next with { State = JobState.Waiting, Message = result.Message }, []),
            StepTurn.HandOver => new JobChange(job, []) { NeedsOtherLeader = true },
            StepTurn.Halt => new JobChange(next with { State = JobState.Halted, Message = result.Message }, []),
            StepTurn.TakeBack => new JobChange(next.With(Failure, Clip.To(result.Message, Job.MaxMessage)) with { State = JobState.Cancelling, Message = result.Message }, []),
            StepTurn.Fail => new JobChange(next with { State = JobState.Failed, Message = result.Message, Work = null }, []),
            _ => Changed(next, result),
        };
    }

    /// <summary>The step that follows begins in the same change, unless it has to see first what this one did to nodes.</summary>
    private static JobChange Follow(Job job, StepResult result, StepInput input) =>
        result.Nodes.Count + result.Instances.Count + result.Users.Count == 0 && Next(job, input with { Waited = TimeSpan.Zero }) is { NeedsOtherLeader: false } more ? more : Change(job, result);

    private static JobChange? Backward(JobKind kind, int at, Job job, StepInput input)
    {
        var result = kind.Steps[at].Back?.Invoke(job, input) ?? StepResult.Done();
        var next = result.Job ?? job;
        return result.Turn == StepTurn.Wait ? Changed(next, result)
            : at > 0 ? Change(next with { Step = kind.Steps[at - 1].Name, Message = job[Failure] }, result)
            : job[Failure].Length > 0 ? Change(next.With(Failure, "") with { State = JobState.Failed, Message = job[Failure], Work = null }, result)
            : Change(next with { State = JobState.Cancelled, Message = result.Message, Work = null }, result);
    }

    private static string? Following(JobKind kind, int at, StepResult result) => result.Then ?? (at + 1 < kind.Steps.Count ? kind.Steps[at + 1].Name : null);

    private static JobChange Change(Job job, StepResult result) => new(job, [.. result.Nodes]) { Instances = [.. result.Instances], Users = [.. result.Users], Saved = result.Saved };

    /// <summary>What a job waits for is recorded when it is something else than before.</summary>
    private static JobChange? Changed(Job job, StepResult result) =>
        result.Job is not null || result.Nodes.Count + result.Instances.Count + result.Users.Count > 0 || Clip.To(result.Message, Job.MaxMessage) != job.Message
            ? Change(job with { Message = result.Message }, result)
            : null;

    private static int IndexOf(JobKind kind, string step) => kind.Steps.Select(item => item.Name).ToList().IndexOf(step);
}

/// <summary>A kind of job: a short list of steps, in a file of its own.</summary>
public sealed record JobKind(string Name, IReadOnlyList<JobStep> Steps);

/// <summary>
/// One step. Both ways are looked at again and again, also by a leader that has just begun, until they say that they are done. So they decide from the
/// job and the state alone, and asking twice does no harm.
/// </summary>
/// <param name="Name">As <c>job show</c> prints it.</param>
/// <param name="Do">Goes on.</param>
/// <param name="Back">Takes back what the step did, or began to do; null where there is nothing to take back.</param>
/// <param name="IsFinal">From here on the job cannot be cancelled.</param>
/// <param name="Holds">Nobody else starts, stops or moves the instances that are its subjects meanwhile.</param>
/// <param name="HoldsOthers">The same for all but the first.</param>
public sealed record JobStep(string Name, Func<Job, StepInput, StepResult> Do, Func<Job, StepInput, StepResult>? Back = null, bool IsFinal = false, bool Holds = false, bool HoldsOthers = false)
{
    public IEnumerable<string> HeldOf(Job job) => Holds ? job.Subjects : HoldsOthers ? job.Subjects.Skip(1) : [];
}
