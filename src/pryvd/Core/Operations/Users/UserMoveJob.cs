using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Moves one user's data to another instance, using the component's hooks. The data is copied while the user is active. The
/// user's writes are then frozen and the remaining changes are copied. Finally, a single log entry assigns the user to the new
/// instance. Until that entry, everything can be rolled back.
/// </summary>
public static class UserMoveJob
{
    /// <summary>How far the target instance has imported the data, as its hook reported. The next export starts there.</summary>
    public static readonly JobField<string> Cursor = JobField.Text("mark");

    /// <summary>
    /// The name of the step that keeps the user's old data in the source instance for a while. The move is already complete by
    /// then.
    /// </summary>
    public const string RetentionStep = "keep";

    private const string Name = "user-move";
    private static readonly JobField<string> UserText = JobField.Text("user");
    private static readonly JobField<InstanceId?> From = JobField.Instance("from");
    private static readonly JobField<InstanceId?> To = JobField.Instance("to");
    private static readonly JobField<TimeSpan> Keep = JobField.Duration("keep_ms");
    private static readonly JobField<TimeSpan> Frozen = JobField.Duration("frozen_ms");
    private static readonly JobField<long> Passes = JobField.Integer("passes");

    /// <summary>
    /// The duration of the previous copy pass. If the component's hooks cannot copy incrementally, the final pass takes just as
    /// long.
    /// </summary>
    private static readonly JobField<TimeSpan> LastPassTime = JobField.Duration("took_ms");

    private static readonly JobField<string> Generations = JobField.Text("seen");
    private static readonly JobField<string> AssignmentVersions = JobField.Text("orders");

    /// <summary>The cluster time at which the user's old data may be deleted from the source instance.</summary>
    private static readonly JobField<long> Due = JobField.Integer("due_ms");

    /// <summary>
    /// Maximum number of times that the user's data is copied before writes are frozen. Each repetition leaves less for the final
    /// copy.
    /// </summary>
    private const int MaxLivePasses = 5;

    private const string RaiseLimitHint = "'pryvd user move --max-frozen' raises the limit";

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait for an unresponsive node, which may be restarting, before the move is rolled back.</summary>
    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The hooks that are required to move a user. The verify hook is optional.</summary>
    public static readonly IReadOnlyList<string> Hooks =
    [
        HookNames.Freeze,
        HookNames.Thaw,
        HookNames.Export,
        HookNames.Import,
        HookNames.Delete,
    ];

    public static readonly JobKind Kind = new(
        Name,
        [
            new("copy", Copy, Discard),
            new("switch", Switch, ThawSource),
            new("thaw", ThawTarget, IsFinal: true),
            new(RetentionStep, (job, input) => AwaitStandby(job, input) ?? RetainOldCopy(job, input), IsFinal: true),
            new("delete", Delete, IsFinal: true),
        ]
    );

    /// <param name="to">Another instance of the same component.</param>
    /// <param name="keep">How long the source instance retains the user's old data after the move.</param>
    /// <param name="frozen">Maximum time for which the user's writes may be frozen.</param>
    public static Job Create(User user, InstanceId to, TimeSpan keep, TimeSpan frozen) =>
        new Job
        {
            Kind = Name,
            Subjects = [UserEvent.SubjectOf(user.Component, user.Key)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(UserText, user.Name)
            .With(From, user.Instance)
            .With(To, to)
            .With(Keep, keep)
            .With(Frozen, frozen);

    /// <summary>Returns the parameters of a user move job, or null for other jobs.</summary>
    public static UserMove? Read(Job job) =>
        job.Kind == Name && job.Get(From) is { } from && job.Get(To) is { } to
            ? new UserMove(
                job.Get(UserText),
                from,
                to,
                job.Get(Cursor),
                IsFinalPass: job is { Step: "switch", State: JobState.Running }
            )
            : null;

    /// <summary>Whether the job is a finished move that waits until the old copy may be deleted.</summary>
    internal static bool OnlyKeepsOldCopy(Job job) => job is { Kind: Name, Step: RetentionStep, State: JobState.Running };

    /// <summary>Returns when the user's data was in the target instance, or null if the job has moved no user.</summary>
    internal static long? ArrivedMsOf(Job job) => job.Kind == Name && job.Get(Due) > 0 ? job.Get(Due) - KeepMs(job) : null;

    /// <summary>Copies the user's data repeatedly, until nearly all of it has reached the target instance.</summary>
    private static StepResult Copy(Job job, StepInput input) =>
        UserSteps.WaitForOldCopyDeletion(job, input, Instance(job, To), KeyOf(job))
        ?? WithBothInstances(job, input, (source, target) =>
            RunPass(ResetCursorIfChanged(job, source, target), input, target, WorkMode.None) switch
            {
                { Outcome: StepOutcome.Done, Job: { } next }
                    when input.Waited > TargetPassTime && next.Get(Cursor).Length > 0 && next.Get(Passes) < MaxLivePasses =>
                    StepResult.Wait(job.Message) with
                    {
                        Job = next,
                    },
                { Outcome: StepOutcome.Done, Job: { } next }
                    when next.Get(Cursor).Length == 0 && input.Waited > job.Get(Frozen) => StepResult.RollBack(
                    $"copying {job.Get(UserText)}'s data takes {Seconds(input.Waited)}, but the writes of "
                        + $"{job.Get(UserText)} may not be frozen that long; {RaiseLimitHint}"
                ),
                { Outcome: StepOutcome.Done, Job: { } next } result => result with
                {
                    Job = next.With(LastPassTime, input.Waited),
                },
                var result => result,
            }
        );

    private static StepResult Switch(Job job, StepInput input) => WithBothInstances(job, input, (source, target) =>
        {
            // Roll back if either instance has moved to another node during this step, because the state of its data is then
            // unknown.
            var generations = $"{source.Generation} {target.Generation}";
            if (job.Work is not null && job.Get(Generations) != generations)
            {
                return StepResult.RollBack($"{job.Get(From)} or {job.Get(To)} was moved in the meantime");
            }

            var result = RunPass(
                ResetCursorIfChanged(job.With(Generations, generations), source, target),
                input,
                target,
                WorkMode.FinalPass
            );
            return result.Outcome switch
            {
                StepOutcome.Done => result with
                {
                    Message = $"{job.Get(UserText)} lives in {job.Get(To)}",
                    Users =
                    [
                        new UserHomeChange(
                            KeyOf(job),
                            Instance(job, From),
                            source.Generation,
                            Instance(job, To),
                            target.Generation
                        ),
                    ],
                },
                StepOutcome.Wait when input.Waited > job.Get(Frozen) => StepResult.RollBack(
                    $"the final copy exceeded the limit of {JobMessages.Time(job.Get(Frozen))} for blocking the writes "
                        + $"of {job.Get(UserText)}; {RaiseLimitHint}"
                ),
                StepOutcome.Wait => result with
                {
                    Message = $"{job.Get(UserText)} cannot write for about {Seconds(job.Get(LastPassTime))}: {result.Message}",
                },
                _ => result,
            };
        });

    /// <summary>
    /// Restarts the copy of the user's data from the beginning if the assignment of the source or target instance has changed.
    /// The instance's data may have been replaced in the meantime, for example from a backup.
    /// </summary>
    private static Job ResetCursorIfChanged(Job job, Assignment source, Assignment target)
    {
        var versions = $"{source.Changed} {target.Changed}";
        return job.Work is not null || job.Get(AssignmentVersions) == versions
            ? job
            : job.With(AssignmentVersions, versions).With(Cursor, "");
    }

    /// <summary>
    /// Copies the user's data to the target instance once, and records the position (cursor) at which the next copy starts.
    /// </summary>
    private static StepResult RunPass(Job job, StepInput input, Assignment target, WorkMode mode)
    {
        var result = WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = target.Node,
                Action = JobWork.UserCopy,
                Arguments = new() { Mode = mode },
            },
            $"{job.Get(UserText)}'s data",
            TimeSpan.MaxValue
        );
        return result.Outcome switch
        {
            StepOutcome.Done => result with
            {
                Job = result.Job!.With(Cursor, input.OutputOf(job.Work!).Cursor).With(Passes, job.Get(Passes) + 1),
            },
            StepOutcome.Halt => StepResult.RollBack(result.Message),
            StepOutcome.Wait when input.Waited > UnresponsiveTimeout && !input.IsResponsive(target.Node) => StepResult.RollBack(
                $"the node of {target.Instance} does not answer"
            ),
            _ => result,
        };
    }

    /// <summary>
    /// Runs the 'thaw' hook on the target instance, so that the user can write again. The job then unlocks the user, who can be
    /// backed up, removed or moved again. Only the old data in the source instance stays locked.
    /// </summary>
    private static StepResult ThawTarget(Job job, StepInput input)
    {
        var result = RunRequiredHook(job, input, HookNames.Thaw, To);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Job = result.Job!.With(Due, input.NowMs + KeepMs(job)) with
                {
                    Subjects = [UserEvent.CopyOf(Instance(job, From), KeyOf(job))],
                },
            }
            : result;
    }

    /// <summary>
    /// Waits until the user's moved data has also reached the target instance's standby copy, so that the old data can be deleted
    /// safely. Fails the job if the target instance has failed over to a copy from before the move.
    /// </summary>
    /// <returns>Null if the move can continue without waiting.</returns>
    private static StepResult? AwaitStandby(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is not { } target || IsCopyObsolete(job, input))
        {
            return null;
        }

        var arrivedMs = job.Get(Due) - KeepMs(job);
        var standbyMs = input.State.Jobs.GetValueOrDefault(target.HomeJob) is { } mover ? FailoverJob.SnapshotTimeOf(mover) : 0;
        var hasMovedSince = job.Get(Generations).Split(' ')[^1] != Text(target.Generation);
        if (hasMovedSince && standbyMs > 0 && standbyMs < arrivedMs)
        {
            return new StepResult(
                StepOutcome.Fail,
                $"{job.Get(To)} failed over to a standby that was made before {job.Get(UserText)} moved to it, and may "
                    + $"lack the user's data. {job.Get(From)} keeps its copy, which is not deleted"
            );
        }

        var isStandbyBehind =
            input.StandbyOf(target) is { IsComplete: true, Error: "" } standby && standby.SnapshotTimeMs < arrivedMs;
        return isStandbyBehind && IsDue(job, input)
            ? StepResult.Wait(
                $"{job.Get(UserText)} is now stored in {job.Get(To)}; {job.Get(From)} keeps its copy until the standby "
                    + $"of {job.Get(To)} has the data"
            )
            : null;
    }

    /// <summary>
    /// Retains the user's old data in the source instance until the retention time has passed and the target instance is healthy.
    /// </summary>
    private static StepResult RetainOldCopy(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is { } assignment && input.IsRemoved(assignment.Node))
        {
            return new StepResult(
                StepOutcome.Fail,
                $"the node of {job.Get(To)} was lost after {job.Get(UserText)} moved there. {job.Get(From)} keeps its "
                    + "old copy of the user's data, which will not be deleted"
            );
        }

        return (IsDue(job, input) && Serving(input, Instance(job, To)) is not null) || IsCopyObsolete(job, input)
            ? StepResult.Done(job.Message)
            : StepResult.Wait(
                $"{job.Get(UserText)} is now stored in {job.Get(To)}; {job.Get(From)} keeps its copy for "
                    + $"{JobMessages.Time(job.Get(Keep))}"
            );
    }

    /// <summary>
    /// Whether a moved user's old data has been kept long enough. Both a stored deadline and a timer are checked. The deadline
    /// survives a change of leader, and the timer works even if the clock is set back. A replica in the source instance
    /// takes the place of the old data, and cannot be updated until then.
    /// </summary>
    private static bool IsDue(Job job, StepInput input) =>
        (job.Get(Due) is > 0 and var due && input.NowMs >= due)
        || input.Waited >= job.Get(Keep)
        || ReplicaIn(job, input, From) is not null;

    /// <summary>
    /// Whether the data that a moved user left on the old instance can be deleted early. True if the user was removed, has moved
    /// again, or is moving back.
    /// </summary>
    private static bool IsCopyObsolete(Job job, StepInput input) =>
        input.HomeOf(Instance(job, From).Component, KeyOf(job)) != Instance(job, To)
        || input.State.Jobs.Values.Any(other =>
            other.IsOpen && other.Kind == Name && other.Get(To) == job.Get(From) && KeyOf(other) == KeyOf(job)
        );

    private static StepResult Delete(Job job, StepInput input)
    {
        var result = RunRequiredHook(job, input, HookNames.Delete, From);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Message = $"{job.Get(UserText)} moved to {job.Get(To)}, and the old copy in {job.Get(From)} was deleted",
            }
            : result;
    }

    /// <summary>
    /// Stops the data transfer, then runs the 'thaw' hook in the source instance to allow the user's writes again. The hook runs
    /// even if the 'freeze' hook failed.
    /// </summary>
    private static StepResult ThawSource(Job job, StepInput input) =>
        StopCopy(job, input) ?? RunRequiredHook(job, input, HookNames.Thaw, From);

    /// <summary>A replica of all data stays in the target instance, because the move may have failed with the user's own.</summary>
    private static StepResult Discard(Job job, StepInput input)
    {
        if (StopCopy(job, input) is { } stopping)
        {
            return stopping;
        }

        return job.Work is null && ReplicaIn(job, input, To) is { Part: "" }
            ? StepResult.Done(job.Message)
            : RunRequiredHook(job, input, HookNames.Delete, To);
    }

    private static UserReplica? ReplicaIn(Job job, StepInput input, JobField<InstanceId?> side) =>
        input.State.UserReplicas.Find(Instance(job, side).Component, KeyOf(job), Instance(job, side).Ordinal);

    private static StepResult? StopCopy(Job job, StepInput input) => UserSteps.StopWork(job, input, JobWork.UserCopy);

    private static StepResult RunRequiredHook(Job job, StepInput input, string hook, JobField<InstanceId?> side) =>
        UserSteps.RunRequired(job, input, hook, Instance(job, side));

    /// <summary>
    /// Runs a job step if both the source and the target instance are serving. Otherwise the job waits or is rolled back.
    /// </summary>
    private static StepResult WithBothInstances(Job job, StepInput input, Func<Assignment, Assignment, StepResult> step)
    {
        var (from, to) = (Serving(input, Instance(job, From)), Serving(input, Instance(job, To)));
        if (from is not null && to is not null)
        {
            return step(from, to);
        }

        return job.Work is null || input.Waited > UnresponsiveTimeout
            ? StepResult.RollBack($"{(from is null ? job.Get(From) : job.Get(To))} is not running")
            : StepResult.Wait(job.Message);
    }

    private static Assignment? Serving(StepInput input, InstanceId instance) =>
        input.State.Running.Assignments.ServingOf(instance) is { } assignment && input.State.Running.IsServing(assignment)
            ? assignment
            : null;

    private static InstanceId Instance(Job job, JobField<InstanceId?> side) =>
        job.Get(side) ?? throw new FormatException($"job {job.Id} does not specify an instance in its field {side.Key}");

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);

    private static long KeepMs(Job job) => (long)job.Get(Keep).TotalMilliseconds;

    private static string Seconds(TimeSpan time) =>
        JobMessages.Time(TimeSpan.FromSeconds(Math.Max(1, Math.Round(time.TotalSeconds))));

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
