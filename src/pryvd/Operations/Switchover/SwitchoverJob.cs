using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Makes another replica of an instance its primary without data loss (H3). The primary ends its writes and stops, the replica
/// catches up, and a single log entry swaps the roles. If anything fails before that entry, the primary starts again.
/// </summary>
public static class SwitchoverJob
{
    private const string Name = "switchover";
    private const string HeirOn = "heir_on";
    private const string Heir = "heir";
    private const string Position = "position";

    /// <summary>Job value that is set when an operator accepts losing the data that the new primary lacks.</summary>
    private const string AcceptLoss = "accept_loss";

    /// <summary>Short, because no replica accepts writes in the meantime.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan StartPatience = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(Name,
    [
        new("choose", Choose),
        new("demote", Demote, Restart),
        new("stop", Stop, Continue, Holds: true),
        new("start", Start, IsFinal: true),
    ]);

    /// <summary>
    /// The switchover as steps of another job, which must have all replicas as its subjects. The steps do nothing if that job's
    /// instance is not a primary.
    /// </summary>
    public static IEnumerable<JobStep> AsPart => Kind.Steps.Select(step => step with { Name = $"{Name}-{step.Name}", Do = (job, input) => DoAsPart(step, job, input), IsFinal = false });

    /// <param name="primary">The current primary.</param>
    /// <param name="others">All other replicas.</param>
    /// <param name="to">Name of the node whose replica takes over, or null for the most up-to-date replica.</param>
    /// <param name="acceptsLoss">Whether the replica takes over even if it cannot get all data.</param>
    public static Job Of(InstanceId primary, IEnumerable<InstanceId> others, string? to, bool acceptsLoss = false) => new Job
    {
        Kind = Name,
        Subjects = [.. others.Prepend(primary).Select(JobRules.SubjectOf)],
        Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
        Step = Kind.Steps[0].Name,
    }.With(HeirOn, to ?? "").With(AcceptLoss, acceptsLoss ? "yes" : "");

    private static StepResult DoAsPart(JobStep step, Job job, StepInput input)
    {
        if (step == Kind.Steps[0] ? PrimaryOf(job, input) is null : job[Heir].Length == 0)
        {
            return StepResult.Done();
        }

        // Release the other replicas once one of them is the primary.
        var result = step.Do(job, input);
        return step == Kind.Steps[^1] && result.Turn is StepTurn.Done or StepTurn.End
            ? StepResult.Done(result.Message) with { Job = job with { Subjects = [job.Subjects[0]] } }
            : result;
    }

    private static StepResult Choose(Job job, StepInput input)
    {
        if (PrimaryOf(job, input) is not { } primary)
        {
            return Fail($"{MoveJob.InstanceOf(job)} is no longer the primary; try again");
        }

        var heir = input.State.Running.Assignments.CopiesOf(primary.Instance)
            .Where(copy => CanTakeOver(copy, input) && (job[HeirOn].Length == 0 ? Yielding.Stays(input.State, copy) : input.State.Nodes.Find(copy.Node)?.Name == job[HeirOn]))
            .OrderByDescending(copy => input.PositionOf(copy)?.Value ?? 0).FirstOrDefault();
        return heir is not null
            ? StepResult.Done() with { Job = job.With(Heir, heir.Instance.ToString()) }
            : Fail($"{primary.Instance} stays the primary: {(job[HeirOn].Length > 0 ? $"node {job[HeirOn]} has no" : "there is no")} other copy that is healthy; 'pryvd component show {primary.Instance.Component}' shows them");
    }

    /// <summary>Lets the component end its writes with its own hook before it is stopped.</summary>
    private static StepResult Demote(Job job, StepInput input)
    {
        if (PrimaryOf(job, input) is not { } primary || !primary.Spec.Hooks.ContainsKey(HookNames.Demote) || IsGivenUp(job, input, primary))
        {
            return StepResult.Done();
        }

        var result = WorkStep.Do(job, input, new JobWork { Node = primary.Node, Action = JobWork.Hook, Command = HookNames.Demote }, $"the hook {HookNames.Demote}", Patience);
        return result.Turn == StepTurn.Halt ? StepResult.TakeBack(result.Message) : result;
    }

    private static StepResult Stop(Job job, StepInput input)
    {
        if (PrimaryOf(job, input) is not { } primary || HeirOf(job, input) is not { } heir)
        {
            return StepResult.TakeBack("the roles or the copies were changed in the meantime");
        }

        if (CanTakeOver(heir, input) && IsGivenUp(job, input, primary))
        {
            return input.HasEnded(primary) ? Become(job, input, primary, heir) : StepResult.Wait($"{heir.Instance} takes over as soon as {primary.Instance} is certain to have stopped");
        }

        if (!CanTakeOver(heir, input) || !input.Hears(primary.Node))
        {
            return StepResult.TakeBack($"{(input.Hears(primary.Node) ? $"{heir.Instance} is not healthy" : $"the node of {primary.Instance} does not answer")}, so {primary.Instance} stays the primary{(input.Hears(primary.Node) || input.State.Nodes.Find(primary.Node) is { MayBeGivenUp: false } ? "" : "; --accept-loss discards the data that only the primary has")}");
        }

        if (primary.Wanted)
        {
            return StepResult.Wait($"stopping {primary.Instance}") with
            {
                Job = job.With(Position, Text(input.PositionOf(primary)?.Value ?? 0)),
                Instances = [input.Wish(primary, JobDecision.Stop, $"job {job.Id} makes {heir.Instance} the primary")],
            };
        }

        return input.HasStopped(primary) ? CatchUp(job, input, primary, heir) : StepResult.Wait($"stopping {primary.Instance}");
    }

    private static StepResult CatchUp(Job job, StepInput input, Assignment primary, Assignment heir)
    {
        if (heir.Spec.Hooks.ContainsKey(HookNames.Position))
        {
            // The position reported after the stop is final. A component that cannot report one must have sent everything before
            // it exited.
            var last = Math.Max(long.Parse(job[Position], CultureInfo.InvariantCulture), Newest(input, primary, primary)?.Value ?? 0);
            var (has, isKnown) = (Newest(input, primary, heir)?.Value, Newest(input, primary, primary) is not null);
            if (has is not { } position || position < last || !isKnown)
            {
                if (input.Waited <= Patience)
                {
                    return StepResult.Wait($"{heir.Instance} is catching up with the last writes of {primary.Instance}");
                }

                return job[AcceptLoss].Length > 0
                    ? Become(job, input, primary, heir)
                    : StepResult.TakeBack($"{heir.Instance} {(has is { } reached ? $"is at position {Text(reached)} of {Text(last)} and does not catch up" : $"cannot take over: its hook {HookNames.Position} fails")}, so {primary.Instance} stays the primary");
            }
        }

        return Become(job, input, primary, heir);
    }

    private static StepResult Become(Job job, StepInput input, Assignment primary, Assignment heir) => StepResult.Done($"{heir.Instance} becomes the primary") with
    {
        Instances = [input.Wish(heir, JobDecision.MakePrimary, $"job {job.Id} made it the primary in place of {primary.Instance}") with { PrimaryChanged = primary.Changed }],
    };

    private static StepResult Start(Job job, StepInput input)
    {
        if (HeirOf(job, input) is not { Role: not InstanceRole.Follower } heir)
        {
            return new StepResult(StepTurn.End, $"{job[Heir]} became the primary, but has lost that role since");
        }

        if (input.State.Running.IsServing(heir))
        {
            return StepResult.Done($"{heir.Instance} on {input.State.Nodes.Find(heir.Node)?.Name} is the primary");
        }

        return input.IsGone(heir.Node) || input.Waited > StartPatience
            ? Fail($"{heir.Instance} is the primary, but not healthy: {Sentence.Of(input.State.Running.StatusOf(heir)?.Detail ?? "")} 'pryvd component explain {heir.Instance}' shows more")
            : StepResult.Wait(job.Message);
    }

    /// <summary>Undoes the demotion with a restart, after which the primary accepts writes whatever the hook did.</summary>
    private static StepResult Restart(Job job, StepInput input)
    {
        if (WorkStep.End(job, input) is { Turn: StepTurn.Wait } wait)
        {
            return wait;
        }

        var done = StepResult.Done() with { Job = job.With(Position, "") with { Work = null } };
        return job[Position].Length == 0 && PrimaryOf(job, input) is { Wanted: true } primary && primary.Spec.Hooks.ContainsKey(HookNames.Demote)
            ? done with { Instances = [input.Wish(primary, JobDecision.Restart, $"job {job.Id} was rolled back")] }
            : done;
    }

    /// <summary>Waits for the planner to start the primary again, now that the job no longer locks it.</summary>
    private static StepResult Continue(Job job, StepInput input) => PrimaryOf(job, input) is { Wanted: false } primary && input.Hears(primary.Node) && input.Waited < Patience
        ? StepResult.Wait($"starting {primary.Instance} again")
        : StepResult.Done();

    /// <summary>A primary whose node does not answer can neither be stopped nor send its remaining data.</summary>
    private static bool IsGivenUp(Job job, StepInput input, Assignment primary) => job[AcceptLoss].Length > 0 && !input.Hears(primary.Node);

    private static Position? Newest(StepInput input, Assignment primary, Assignment copy) =>
        input.PositionOf(copy) is { } told && told.Applied >= Math.Max(primary.Changed.Value, input.State.Running.StatusOf(primary)?.Changed.Value ?? 0) ? told : null;

    private static bool CanTakeOver(Assignment copy, StepInput input) =>
        copy.Role == InstanceRole.Follower && input.Hears(copy.Node) && input.State.Running.IsServing(copy);

    private static Assignment? PrimaryOf(Job job, StepInput input) => input.State.Running.Assignments.Find(MoveJob.InstanceOf(job)) is { Role: InstanceRole.Primary } primary ? primary : null;

    private static Assignment? HeirOf(Job job, StepInput input) => InstanceId.TryParse(job[Heir], out var heir) ? input.State.Running.Assignments.Find(heir) : null;

    private static StepResult Fail(string message) => new(StepTurn.Fail, message);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
