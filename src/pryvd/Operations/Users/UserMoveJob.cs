using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Moves one user's data to another instance, using the component's hooks (S2). The data is copied while the user is active, and
/// the remaining changes are copied while the user's writes are frozen. A single log entry then assigns the new home. Until that
/// entry, everything can be rolled back.
/// </summary>
public static class UserMoveJob
{
    /// <summary>Command of the work that makes the final copy while the user is frozen.</summary>
    public const string FinalPass = "last";

    /// <summary>
    /// Job value: the position up to which the target has the data, as reported by its hook. The next export starts there.
    /// </summary>
    public const string CursorKey = "mark";

    /// <summary>The step from which on only the old copy remains to be dealt with.</summary>
    public const string RetentionStep = "keep";

    private const string Name = "user-move";
    private const string UserNameKey = "user";
    private const string From = "from";
    private const string To = "to";
    private const string Keep = "keep_ms";
    private const string Frozen = "frozen_ms";
    private const string Passes = "passes";

    /// <summary>Job value: the duration of the previous pass. Without a cursor, the final pass takes just as long.</summary>
    private const string LastPassMsKey = "took_ms";

    private const string GenerationsKey = "seen";
    private const string AssignmentVersionsKey = "orders";

    /// <summary>Job value: the cluster time at which the old copy may be deleted.</summary>
    private const string Due = "due_ms";

    /// <summary>Maximum number of passes while the user is active. They leave little for the final pass.</summary>
    private const int MaxLivePasses = 5;

    private const string RaiseLimitHint = "'pryvd user move --max-frozen' raises the limit";

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);

    /// <summary>An unresponsive node may just be restarting.</summary>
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
    /// <param name="keep">How long the previous home retains its copy.</param>
    /// <param name="frozen">Maximum time for which the user's writes may be frozen.</param>
    public static Job Create(User user, InstanceId to, TimeSpan keep, TimeSpan frozen) =>
        new Job
        {
            Kind = Name,
            Subjects = [UserEvent.SubjectOf(user.Component, user.Key)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(UserNameKey, user.Name)
            .With(From, $"{user.Instance}")
            .With(To, $"{to}")
            .With(Keep, Text(keep))
            .With(Frozen, Text(frozen));

    /// <summary>Returns the parameters of a user move job, or null for other jobs.</summary>
    public static UserMove? Read(Job job) =>
        job.Kind == Name && InstanceId.TryParse(job[From], out var from) && InstanceId.TryParse(job[To], out var to)
            ? new UserMove(
                job[UserNameKey],
                from,
                to,
                job[CursorKey],
                IsFinalPass: job is { Step: "switch", State: JobState.Running }
            )
            : null;

    /// <summary>Repeats passes until the target has nearly all the data.</summary>
    private static StepResult Copy(Job job, StepInput input) =>
        UserSteps.WaitForOldCopyDeletion(job, input, Instance(job, To), KeyOf(job))
        ?? WithBothInstances(job, input, (source, target) =>
            RunPass(ResetCursorIfChanged(job, source, target), input, target, "") switch
            {
                { Outcome: StepOutcome.Done, Job: { } next }
                    when input.Waited > TargetPassTime && next[CursorKey].Length > 0 && Number(next, Passes) < MaxLivePasses =>
                    StepResult.Wait(job.Message) with
                    {
                        Job = next,
                    },
                { Outcome: StepOutcome.Done, Job: { } next }
                    when next[CursorKey].Length == 0 && input.Waited > Time(job, Frozen) => StepResult.RollBack(
                    $"copying {job[UserNameKey]}'s data takes {Seconds(input.Waited)}, longer than the writes of {job[UserNameKey]} may be frozen; {RaiseLimitHint}"
                ),
                { Outcome: StepOutcome.Done, Job: { } next } result => result with
                {
                    Job = next.With(LastPassMsKey, Text(input.Waited)),
                },
                var result => result,
            }
        );

    private static StepResult Switch(Job job, StepInput input) => WithBothInstances(job, input, (source, target) =>
        {
            // If either instance has moved to another node since, its data is from an unknown point in time.
            var generations = $"{source.Generation} {target.Generation}";
            if (job.Work is not null && job[GenerationsKey] != generations)
            {
                return StepResult.RollBack($"{job[From]} or {job[To]} was moved in the meantime");
            }

            var result = RunPass(
                ResetCursorIfChanged(job.With(GenerationsKey, generations), source, target),
                input,
                target,
                FinalPass
            );
            return result.Outcome switch
            {
                StepOutcome.Done => result with
                {
                    Message = $"{job[UserNameKey]} lives in {job[To]}",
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
                StepOutcome.Wait when input.Waited > Time(job, Frozen) => StepResult.RollBack(
                    $"the final copy took longer than {JobMessages.Time(Time(job, Frozen))}, during which {job[UserNameKey]} could not write; {RaiseLimitHint}"
                ),
                StepOutcome.Wait => result with
                {
                    Message = $"{job[UserNameKey]} cannot write for about {Seconds(Time(job, LastPassMsKey))}: {result.Message}",
                },
                _ => result,
            };
        });

    /// <summary>
    /// An instance that was stopped since the last pass started may now have different data, for example from a backup.
    /// Everything is then copied again.
    /// </summary>
    private static Job ResetCursorIfChanged(Job job, Assignment source, Assignment target)
    {
        var versions = $"{source.Changed} {target.Changed}";
        return job.Work is not null || job[AssignmentVersionsKey] == versions
            ? job
            : job.With(AssignmentVersionsKey, versions).With(CursorKey, "");
    }

    /// <summary>Runs one pass to the target and records the target's new cursor.</summary>
    private static StepResult RunPass(Job job, StepInput input, Assignment target, string command)
    {
        var result = WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = target.Node,
                Action = JobWork.UserCopy,
                Command = command,
            },
            $"{job[UserNameKey]}'s data",
            TimeSpan.MaxValue
        );
        return result.Outcome switch
        {
            StepOutcome.Done => result with
            {
                Job = result.Job!.With(CursorKey, input.ResultOf(job.Work!)!.Detail).With(Passes, Text(Number(job, Passes) + 1)),
            },
            StepOutcome.Halt => StepResult.RollBack(result.Message),
            StepOutcome.Wait when input.Waited > UnresponsiveTimeout && !input.IsResponsive(target.Node) => StepResult.RollBack(
                $"the node of {target.Instance} does not answer"
            ),
            _ => result,
        };
    }

    /// <summary>
    /// After this step the job reserves only the old copy, so the user can be backed up, removed and moved again.
    /// </summary>
    private static StepResult ThawTarget(Job job, StepInput input)
    {
        var result = RunRequiredHook(job, input, HookNames.Thaw, To);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Job = result.Job!.With(Due, Text(input.NowMs + Number(job, Keep))) with
                {
                    Subjects = [UserEvent.CopyOf(Instance(job, From), KeyOf(job))],
                },
            }
            : result;
    }

    /// <summary>A standby of the target from before the move has nothing of the user, so the source keeps its copy.</summary>
    /// <returns>Null if no such standby matters.</returns>
    private static StepResult? AwaitStandby(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is not { } target || IsCopyObsolete(job, input))
        {
            return null;
        }

        var arrivedMs = Number(job, Due) - Number(job, Keep);
        var standbyMs = input.State.Jobs.GetValueOrDefault(target.HomeJob) is { } mover ? FailoverJob.MomentOf(mover) : 0;
        var hasMovedSince = job[GenerationsKey].Split(' ')[^1] != Text(target.Generation);
        if (hasMovedSince && standbyMs > 0 && standbyMs < arrivedMs)
        {
            return new StepResult(
                StepOutcome.Fail,
                $"{job[To]} failed over to a standby from before {job[UserNameKey]} had moved there, and may lack the data. "
                    + $"{job[From]} keeps its copy, which is not deleted"
            );
        }

        var isStandbyBehind =
            input.StandbyOf(target) is { IsComplete: true, Error: "" } standby && standby.SnapshotTimeMs < arrivedMs;
        return isStandbyBehind && IsDue(job, input)
            ? StepResult.Wait(
                $"{job[UserNameKey]} lives in {job[To]}; {job[From]} keeps its copy until the standby of {job[To]} has the data"
            )
            : null;
    }

    /// <summary>Retains the old copy. While the new home is unhealthy, it may be the only one.</summary>
    private static StepResult RetainOldCopy(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is { } assignment && input.IsRemoved(assignment.Node))
        {
            return new StepResult(
                StepOutcome.Fail,
                $"{job[To]} lost its node after {job[UserNameKey]} had moved there; {job[From]} keeps its old copy, which will not be deleted"
            );
        }

        return (IsDue(job, input) && Serving(input, Instance(job, To)) is not null) || IsCopyObsolete(job, input)
            ? StepResult.Done(job.Message)
            : StepResult.Wait(
                $"{job[UserNameKey]} lives in {job[To]}; {job[From]} keeps its copy for {JobMessages.Time(Time(job, Keep))}"
            );
    }

    /// <summary>
    /// The due time survives a change of leader. The waited time is checked too, so that setting the clock back does not extend
    /// the wait.
    /// </summary>
    private static bool IsDue(Job job, StepInput input) =>
        (Number(job, Due) is > 0 and var due && input.NowMs >= due) || input.Waited >= Time(job, Keep);

    /// <summary>
    /// The old copy is obsolete if the user was removed or has moved on. If the user is moving back, the copy is in the way.
    /// </summary>
    private static bool IsCopyObsolete(Job job, StepInput input) =>
        input.HomeOf(Instance(job, From).Component, KeyOf(job)) != Instance(job, To)
        || input.State.Jobs.Values.Any(other =>
            other.IsOpen && other.Kind == Name && other[To] == job[From] && KeyOf(other) == KeyOf(job)
        );

    private static StepResult Delete(Job job, StepInput input)
    {
        var result = RunRequiredHook(job, input, HookNames.Delete, From);
        return result.Outcome == StepOutcome.Done
            ? result with
            {
                Message = $"{job[UserNameKey]} moved to {job[To]}, and the old copy in {job[From]} was deleted",
            }
            : result;
    }

    /// <summary>Thaws the user as soon as the copy has stopped, even if the freeze failed.</summary>
    private static StepResult ThawSource(Job job, StepInput input) =>
        StopCopy(job, input) ?? RunRequiredHook(job, input, HookNames.Thaw, From);

    private static StepResult Discard(Job job, StepInput input) =>
        StopCopy(job, input) ?? RunRequiredHook(job, input, HookNames.Delete, To);

    private static StepResult? StopCopy(Job job, StepInput input) => UserSteps.StopWork(job, input, JobWork.UserCopy);

    private static StepResult RunRequiredHook(Job job, StepInput input, string hook, string side) =>
        UserSteps.RunRequired(job, input, hook, Instance(job, side));

    /// <summary>Runs a step if both instances are serving. Otherwise waits or rolls back.</summary>
    private static StepResult WithBothInstances(Job job, StepInput input, Func<Assignment, Assignment, StepResult> step)
    {
        var (from, to) = (Serving(input, Instance(job, From)), Serving(input, Instance(job, To)));
        if (from is not null && to is not null)
        {
            return step(from, to);
        }

        return job.Work is null || input.Waited > UnresponsiveTimeout
            ? StepResult.RollBack($"{(from is null ? job[From] : job[To])} is not running")
            : StepResult.Wait(job.Message);
    }

    private static Assignment? Serving(StepInput input, InstanceId instance) =>
        input.State.Running.Assignments.ServingOf(instance) is { } assignment && input.State.Running.IsServing(assignment)
            ? assignment
            : null;

    private static InstanceId Instance(Job job, string side) =>
        InstanceId.TryParse(job[side], out var instance)
            ? instance
            : throw new FormatException($"job {job.Id} names no instance as {side}");

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);

    private static TimeSpan Time(Job job, string name) => TimeSpan.FromMilliseconds(Number(job, name));

    private static long Number(Job job, string name) =>
        long.TryParse(job[name], CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string Seconds(TimeSpan time) =>
        JobMessages.Time(TimeSpan.FromSeconds(Math.Max(1, Math.Round(time.TotalSeconds))));

    private static string Text(TimeSpan time) => Text((long)time.TotalMilliseconds);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
