using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Moves the data of one user to another instance, by the hooks of the component (S2). It is copied while the user works, and what came since once more
/// while the user cannot write. Then one entry gives the user the new home; until that, everything can be taken back.
/// </summary>
public static class UserMoveJob
{
    /// <summary>Of the work that copies while the user is frozen.</summary>
    public const string Last = "last";

    /// <summary>How far the target has the data, as its hook said; the next export begins there.</summary>
    public const string Mark = "mark";

    /// <summary>The step from which on only the former copy is left to do.</summary>
    public const string AtHome = "keep";

    private const string Name = "user-move";
    private const string UserText = "user";
    private const string From = "from";
    private const string To = "to";
    private const string Keep = "keep_ms";
    private const string Frozen = "frozen_ms";
    private const string Passes = "passes";

    /// <summary>How long the copy before took. Without a mark the last one takes as long.</summary>
    private const string Took = "took_ms";

    private const string Seen = "seen";
    private const string Orders = "orders";

    /// <summary>When the former copy may be deleted, in the cluster's time.</summary>
    private const string Due = "due_ms";

    /// <summary>Copies while the user works: the last one shall find little to do.</summary>
    private const int MostPasses = 5;

    private const string AllowMore = "'pryvd user move --max-frozen' allows it more";

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(2);

    /// <summary>A node that does not answer may be restarting.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Without these a user cannot move. The hook verify is a component's own choice.</summary>
    public static readonly IReadOnlyList<string> Hooks = [HookNames.Freeze, HookNames.Thaw, HookNames.Export, HookNames.Import, HookNames.Delete];

    public static readonly JobKind Kind = new(Name,
    [
        new("copy", Copy, Discard),
        new("switch", Switch, ThawSource),
        new("thaw", ThawTarget, IsFinal: true),
        new(AtHome, (job, input) => AwaitStandby(job, input) ?? Wait(job, input), IsFinal: true),
        new("delete", Delete, IsFinal: true),
    ]);

    /// <param name="user">As it is known.</param>
    /// <param name="to">Another instance of the same component.</param>
    /// <param name="keep">How long the former home keeps its copy.</param>
    /// <param name="frozen">How long the user may be unable to write.</param>
    public static Job Of(User user, InstanceId to, TimeSpan keep, TimeSpan frozen) => new Job
    {
        Kind = Name,
        Subjects = [UserEvent.SubjectOf(user.Component, user.Key)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(UserText, user.Name).With(From, $"{user.Instance}").With(To, $"{to}").With(Keep, Text(keep)).With(Frozen, Text(frozen));

    /// <summary>What a node needs to know of a job that moves a user; null for other jobs.</summary>
    public static UserMove? Read(Job job) => job.Kind == Name && InstanceId.TryParse(job[From], out var from) && InstanceId.TryParse(job[To], out var to)
        ? new UserMove(job[UserText], from, to, job[Mark], IsLast: job is { Step: "switch", State: JobState.Running })
        : null;

    /// <summary>Until the target has nearly all of it.</summary>
    private static StepResult Copy(Job job, StepInput input) => UserSteps.Former(job, input, Instance(job, To), KeyOf(job)) ?? With(job, input, (source, target) => Bring(Following(job, source, target), input, target, "") switch
    {
        { Turn: StepTurn.Done, Job: { } next } when input.Waited > Short && next[Mark].Length > 0 && Number(next, Passes) < MostPasses => StepResult.Wait(job.Message) with { Job = next },
        { Turn: StepTurn.Done, Job: { } next } when next[Mark].Length == 0 && input.Waited > Time(job, Frozen) => StepResult.TakeBack($"a copy of {job[UserText]}'s data takes {Seconds(input.Waited)}, longer than {job[UserText]} may be unable to write; {AllowMore}"),
        { Turn: StepTurn.Done, Job: { } next } result => result with { Job = next.With(Took, Text(input.Waited)) },
        var result => result,
    });

    private static StepResult Switch(Job job, StepInput input) => With(job, input, (source, target) =>
    {
        // An instance that got another node since has the data as it was at a time that nobody knows.
        var seen = $"{source.Generation} {target.Generation}";
        if (job.Work is not null && job[Seen] != seen)
        {
            return StepResult.TakeBack($"{job[From]} or {job[To]} was moved meanwhile");
        }

        var result = Bring(Following(job.With(Seen, seen), source, target), input, target, Last);
        return result.Turn == StepTurn.Done ? result with
        {
            Message = $"{job[UserText]} lives in {job[To]}",
            Users = [new UserWish(KeyOf(job), Instance(job, From), source.Generation, Instance(job, To), target.Generation)],
        }
            : result.Turn == StepTurn.Wait && input.Waited > Time(job, Frozen) ? StepResult.TakeBack($"the last copy took longer than {JobText.Time(Time(job, Frozen))}, in which {job[UserText]} could not write; {AllowMore}")
            : result.Turn == StepTurn.Wait ? result with { Message = $"{job[UserText]} cannot write for about {Seconds(Time(job, Took))}: {result.Message}" }
            : result;
    });

    /// <summary>An instance that was stopped since the last copy began may have other data now, such as that of a backup. Then all is copied again.</summary>
    private static Job Following(Job job, Assignment source, Assignment target)
    {
        var orders = $"{source.Changed} {target.Changed}";
        return job.Work is not null || job[Orders] == orders ? job : job.With(Orders, orders).With(Mark, "");
    }

    /// <summary>One copy to the target. It is done when the target has it, and knows how far.</summary>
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

    /// <summary>From then on the job has only the former copy to itself: the user can be saved, removed and moved again.</summary>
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

    /// <summary>While the new home is not well, the former copy may be the only one.</summary>
    private static StepResult Wait(Job job, StepInput input) => input.State.Running.Assignments.ServingOf(Instance(job, To)) is { } held && input.IsGone(held.Node)
        ? new StepResult(StepTurn.Fail, $"{job[To]} lost its node after {job[UserText]} had moved there; {job[From]} keeps what it had until then, and nobody deletes that")
        : (IsDue(job, input) && Serving(input, Instance(job, To)) is not null) || IsUseless(job, input)
        ? StepResult.Done(job.Message)
        : StepResult.Wait($"{job[UserText]} lives in {job[To]}; {job[From]} keeps its copy for {JobText.Time(Time(job, Keep))}");

    /// <summary>Whoever leads by then. A clock that is set back meanwhile makes nobody wait for longer.</summary>
    private static bool IsDue(Job job, StepInput input) => (Number(job, Due) is > 0 and var due && input.NowMs >= due) || input.Waited >= Time(job, Keep);

    /// <summary>Nobody goes back to the copy of a user who was removed or has moved on, and one who moves back needs its place.</summary>
    private static bool IsUseless(Job job, StepInput input) => input.HomeOf(Instance(job, From).Component, KeyOf(job)) != Instance(job, To)
        || input.State.Jobs.Values.Any(other => other.IsOpen && other.Kind == Name && other[To] == job[From] && KeyOf(other) == KeyOf(job));

    private static StepResult Delete(Job job, StepInput input)
    {
        var result = Must(job, input, HookNames.Delete, From);
        return result.Turn == StepTurn.Done ? result with { Message = $"{job[UserText]} moved to {job[To]}, and {job[From]} has nothing of the data any more" } : result;
    }

    /// <summary>The user writes again as soon as nothing is copied any more, also where the freeze has failed.</summary>
    private static StepResult ThawSource(Job job, StepInput input) => Stopped(job, input) ?? Must(job, input, HookNames.Thaw, From);

    private static StepResult Discard(Job job, StepInput input) => Stopped(job, input) ?? Must(job, input, HookNames.Delete, To);

    private static StepResult? Stopped(Job job, StepInput input) => UserSteps.Stopped(job, input, JobWork.UserCopy);

    private static StepResult Must(Job job, StepInput input, string hook, string side) => UserSteps.Must(job, input, hook, Instance(job, side));

    /// <summary>Both instances run, and nothing else is done with them.</summary>
    private static StepResult With(Job job, StepInput input, Func<Assignment, Assignment, StepResult> step)
    {
        var (from, to) = (Serving(input, Instance(job, From)), Serving(input, Instance(job, To)));
        return from is not null && to is not null ? step(from, to)
            : job.Work is null || input.Waited > Patience ? StepResult.TakeBack($"{(from is null ? job[From] : job[To])} does not run")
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
