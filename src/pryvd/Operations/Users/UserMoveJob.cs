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
    public const string Last = "last";

    /// <summary>
    /// Job value: the position up to which the target has the data, as reported by its hook. The next export starts there.
    /// </summary>
    public const string Mark = "mark";

    /// <summary>The step from which on only the old copy remains to be dealt with.</summary>
    public const string AtHome = "keep";

    private const string Name = "user-move";
    private const string UserText = "user";
    private const string From = "from";
    private const string To = "to";
    private const string Keep = "keep_ms";
    private const string Frozen = "frozen_ms";
    private const string Passes = "passes";

    /// <summary>Job value: the duration of the previous pass. Without a cursor, the final pass takes just as long.</summary>
    private const string Took = "took_ms";

    private const string Seen = "seen";
    private const string Orders = "orders";

    /// <summary>Job value: the cluster time at which the old copy may be deleted.</summary>
    private const string Due = "due_ms";

    /// <summary>Maximum number of passes while the user is active. They leave little for the final pass.</summary>
    private const int MostPasses = 5;

    private const string AllowMore = "'pryvd user move --max-frozen' raises the limit";

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(2);

    /// <summary>An unresponsive node may just be restarting.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>The hooks that are required to move a user. The verify hook is optional.</summary>
    public static readonly IReadOnlyList<string> Hooks = [HookNames.Freeze, HookNames.Thaw, HookNames.Export, HookNames.Import, HookNames.Delete];

    public static readonly JobKind Kind = new(Name,
    [
        new("copy", Copy, Discard),
        new("switch", Switch, ThawSource),
        new("thaw", ThawTarget, IsFinal: true),
        new(AtHome, (job, input) => AwaitStandby(job, input) ?? Wait(job, input), IsFinal: true),
        new("delete", Delete, IsFinal: true),
    ]);

    /// <param name="to">Another instance of the same component.</param>
    /// <param name="keep">How long the previous home retains its copy.</param>
    /// <param name="frozen">Maximum time for which the user's writes may be frozen.</param>
    public static Job Of(User user, InstanceId to, TimeSpan keep, TimeSpan frozen) => new Job
    {
        Kind = Name,
        Subjects = [UserEvent.SubjectOf(user.Component, user.Key)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(UserText, user.Name).With(From, $"{user.Instance}").With(To, $"{to}").With(Keep, Text(keep)).With(Frozen, Text(frozen));

    /// <summary>Returns the parameters of a user move job, or null for other jobs.</summary>
    public static UserMove? Read(Job job) => job.Kind == Name && InstanceId.TryParse(job[From], out var from) && InstanceId.TryParse(job[To], out var to)
        ? new UserMove(job[UserText], from, to, job[Mark], IsLast: job is { Step: "switch", State: JobState.Running })
        : null;

    /// <summary>Repeats passes until the target has nearly all the data.</summary>
    private static StepResult Copy(Job job, StepInput input) => UserSteps.Former(job, input, Instance(job, To), KeyOf(job)) ?? With(job, input, (source, target) => Bring(Following(job, source, target), input, target, "") switch
    {
        { Turn: StepTurn.Done, Job: { } next } when input.Waited > Short && next[Mark].Length > 0 && Number(next, Passes) < MostPasses => StepResult.Wait(job.Message) with { Job = next },
        { Turn: StepTurn.Done, Job: { } next } when next[Mark].Length == 0 && input.Waited > Time(job, Frozen) => StepResult.TakeBack($"copying {job[UserText]}'s data takes {Seconds(input.Waited)}, longer than the writes of {job[UserText]} may be frozen; {AllowMore}"),
        { Turn: StepTurn.Done, Job: { } next } result => result with { Job = next.With(Took, Text(input.Waited)) },
        var result => result,
    });

    private static StepResult Switch(Job job, StepInput input) => With(job, input, (source, target) =>
    {
        // If either instance has moved to another node since, its data is from an unknown point in time.
        var seen = $"{source.Generation} {target.Generation}";
        if (job.Work is not null && job[Seen] != seen)
        {
            return StepResult.TakeBack($"{job[From]} or {job[To]} was moved in the meantime");
        }

        var result = Bring(Following(job.With(Seen, seen), source, target), input, target, Last);
        return result.Turn switch
        {
            StepTurn.Done => result with
            {
                Message = $"{job[UserText]} lives in {job[To]}",
                Users = [new UserWish(KeyOf(job), Instance(job, From), source.Generation, Instance(job, To), target.Generation)],
            },
            StepTurn.Wait when input.Waited > Time(job, Frozen) => StepResult.TakeBack($"the final copy took longer than {JobText.Time(Time(job, Frozen))}, during which {job[UserText]} could not write; {AllowMore}"),
            StepTurn.Wait => result with { Message = $"{job[UserText]} cannot write for about {Seconds(Time(job, Took))}: {result.Message}" },
            _ => result,
        };
    });

    /// <summary>
    /// An instance that was stopped since the last pass started may now have different data, for example from a backup.
    /// Everything is then copied again.
    /// </summary>
    private static Job Following(Job job, Assignment source, Assignment target)
    {
        var orders = $"{source.Changed} {target.Changed}";
        return job.Work is not null || job[Orders] == orders ? job : job.With(Orders, orders).With(Mark, "");
    }

    /// <summary>Runs one pass to the target and records the target's new cursor.</summary>
    private static StepResult Bring(Job job, StepInput input, Assignment target, string command)
    {
        var result = WorkStep.Do(job, input, new JobWork { Node = target.Node, Action = JobWork.UserCopy, Command = command }, $"{job[UserText]}'s data", TimeSpan.MaxValue);
        return result.Turn switch
        {
            StepTurn.Done => result with { Job = result.Job!.With(Mark, input.ResultOf(job.Work!)!.Detail).With(Passes, Text(Number(job, Passes) + 1)) },
            StepTurn.Halt => StepResult.TakeBack(result.Message),
            StepTurn.Wait when input.Waited > Patience && !input.Hears(target.Node) => StepResult.TakeBack($"the node of {target.Instance} does not answer"),
            _ => result,
        };
    }

    /// <summary>
    /// After this step the job reserves only the old copy, so the user can be backed up, removed and moved again.
    /// </summary>
    private static StepResult ThawTarget(Job job, StepInput input)
    {
        var result = Must(job, input, HookNames.Thaw, To);
        return result.Turn == StepTurn.Done ? result with { Job = result.Job!.With(Due, Text(input.NowMs + Number(job, Keep))) with { Subjects = [UserEvent.CopyOf(Instance(job, From), KeyOf(job))] } } : result;
    }

    /// <summary>A standby of the target from before the move has nothing of the user, so the source keeps its copy.</summary>
    /// <returns>Null if no such standby matters.</returns>
    private static StepResult? AwaitStandby(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is not { } target || IsUseless(job, input))
        {
            return null;
        }

        var arrivedMs = Number(job, Due) - Number(job, Keep);
        var standbyMs = input.State.Jobs.GetValueOrDefault(target.HomeJob) is { } mover ? FailoverJob.MomentOf(mover) : 0;
        var hasMovedSince = job[Seen].Split(' ')[^1] != Text(target.Generation);
        if (hasMovedSince && standbyMs > 0 && standbyMs < arrivedMs)
        {
            return new StepResult(
                StepTurn.Fail,
                $"{job[To]} failed over to a standby from before {job[UserText]} had moved there, and may lack the data. "
                + $"{job[From]} keeps its copy, which is not deleted");
        }

        var isStandbyBehind = input.StandbyOf(target) is { IsWhole: true, Problem: "" } standby && standby.MomentMs < arrivedMs;
        return isStandbyBehind && IsDue(job, input)
            ? StepResult.Wait($"{job[UserText]} lives in {job[To]}; {job[From]} keeps its copy until the standby of {job[To]} has the data")
            : null;
    }

    /// <summary>Retains the old copy. While the new home is unhealthy, it may be the only one.</summary>
    private static StepResult Wait(Job job, StepInput input)
    {
        if (input.State.Running.Assignments.ServingOf(Instance(job, To)) is { } held && input.IsGone(held.Node))
        {
            return new StepResult(StepTurn.Fail, $"{job[To]} lost its node after {job[UserText]} had moved there; {job[From]} keeps its old copy, which will not be deleted");
        }

        return (IsDue(job, input) && Serving(input, Instance(job, To)) is not null) || IsUseless(job, input)
            ? StepResult.Done(job.Message)
            : StepResult.Wait($"{job[UserText]} lives in {job[To]}; {job[From]} keeps its copy for {JobText.Time(Time(job, Keep))}");
    }

    /// <summary>
    /// The due time survives a change of leader. The waited time is checked too, so that setting the clock back does not extend
    /// the wait.
    /// </summary>
    private static bool IsDue(Job job, StepInput input) => (Number(job, Due) is > 0 and var due && input.NowMs >= due) || input.Waited >= Time(job, Keep);

    /// <summary>
    /// The old copy is obsolete if the user was removed or has moved on. If the user is moving back, the copy is in the way.
    /// </summary>
    private static bool IsUseless(Job job, StepInput input) => input.HomeOf(Instance(job, From).Component, KeyOf(job)) != Instance(job, To)
        || input.State.Jobs.Values.Any(other => other.IsOpen && other.Kind == Name && other[To] == job[From] && KeyOf(other) == KeyOf(job));

    private static StepResult Delete(Job job, StepInput input)
    {
        var result = Must(job, input, HookNames.Delete, From);
        return result.Turn == StepTurn.Done ? result with { Message = $"{job[UserText]} moved to {job[To]}, and the old copy in {job[From]} was deleted" } : result;
    }

    /// <summary>Thaws the user as soon as the copy has stopped, even if the freeze failed.</summary>
    private static StepResult ThawSource(Job job, StepInput input) => Stopped(job, input) ?? Must(job, input, HookNames.Thaw, From);

    private static StepResult Discard(Job job, StepInput input) => Stopped(job, input) ?? Must(job, input, HookNames.Delete, To);

    private static StepResult? Stopped(Job job, StepInput input) => UserSteps.Stopped(job, input, JobWork.UserCopy);

    private static StepResult Must(Job job, StepInput input, string hook, string side) => UserSteps.Must(job, input, hook, Instance(job, side));

    /// <summary>Runs a step if both instances are serving. Otherwise waits or rolls back.</summary>
    private static StepResult With(Job job, StepInput input, Func<Assignment, Assignment, StepResult> step)
    {
        var (from, to) = (Serving(input, Instance(job, From)), Serving(input, Instance(job, To)));
        if (from is not null && to is not null)
        {
            return step(from, to);
        }

        return job.Work is null || input.Waited > Patience
            ? StepResult.TakeBack($"{(from is null ? job[From] : job[To])} is not running")
            : StepResult.Wait(job.Message);
    }

    private static Assignment? Serving(StepInput input, InstanceId instance) =>
        input.State.Running.Assignments.ServingOf(instance) is { } held && input.State.Running.IsServing(held) ? held : null;

    private static InstanceId Instance(Job job, string side) => InstanceId.TryParse(job[side], out var instance) ? instance : throw new FormatException($"job {job.Id} names no instance as {side}");

    private static string KeyOf(Job job) => UserEvent.KeyOf(job.Subjects[0]);

    private static TimeSpan Time(Job job, string name) => TimeSpan.FromMilliseconds(Number(job, name));

    private static long Number(Job job, string name) => long.TryParse(job[name], CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static string Seconds(TimeSpan time) => JobText.Time(TimeSpan.FromSeconds(Math.Max(1, Math.Round(time.TotalSeconds))));

    private static string Text(TimeSpan time) => Text((long)time.TotalMilliseconds);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
