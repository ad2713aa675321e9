using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Promotes another replica of an instance to primary without data loss. The primary finishes its writes and stops, the replica
/// catches up, and a single log entry swaps the roles. If anything fails before that entry, the old primary is restarted.
/// </summary>
public static class SwitchoverJob
{
    private const string Name = "switchover";
    private static readonly JobField<string> SuccessorNode = JobField.Text("heir_on");
    private static readonly JobField<InstanceId?> Successor = JobField.Instance("heir");
    private static readonly JobField<long?> Position = JobField.OptionalInteger("position");
    private static readonly JobField<bool> AcceptLoss = QuorumVariables.AcceptLoss;

    /// <summary>
    /// Timeout for handing over the primary role. The timeout is short because no replica accepts writes during the handover.
    /// </summary>
    private static readonly TimeSpan HandoverTimeout = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(
        Name,
        [
            new("choose", Choose),
            new("demote", Demote, Restart) { StopsInstance = true },
            new("stop", Stop, AwaitPrimaryRestart, LocksSubjects: true) { StopsInstance = true },
            new("start", Start, IsFinal: true),
        ]
    );

    /// <summary>
    /// The steps that hand the primary role to another replica, for use inside another job. That job must lock all replicas. The
    /// steps do nothing if its instance is not a primary.
    /// </summary>
    public static IEnumerable<JobStep> EmbeddedSteps =>
        Kind.Steps.Select(step =>
            step with
            {
                Name = $"{Name}-{step.Name}",
                Do = (job, input) => RunEmbedded(step, job, input),
                IsFinal = false,
            }
        );

    /// <param name="primary">The current primary.</param>
    /// <param name="others">All other replicas.</param>
    /// <param name="to">Name of the node whose replica takes over, or null for the most up-to-date replica.</param>
    /// <param name="acceptsLoss">
    /// Whether the new primary takes over even if it cannot catch up with the old one, which loses data.
    /// </param>
    public static Job Create(InstanceId primary, IEnumerable<InstanceId> others, string? to, bool acceptsLoss = false) =>
        new Job
        {
            Kind = Name,
            Subjects = [.. others.Prepend(primary).Select(JobRules.SubjectOf)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(SuccessorNode, to ?? "")
            .With(AcceptLoss, acceptsLoss);

    private static StepResult RunEmbedded(JobStep step, Job job, StepInput input)
    {
        if (step == Kind.Steps[0] ? PrimaryOf(job, input) is null : job.Get(Successor) is null)
        {
            return StepResult.Done();
        }

        // Release the job's locks on the other replicas once the new primary has taken over.
        var result = step.Do(job, input);
        return step == Kind.Steps[^1] && result.Outcome is StepOutcome.Done or StepOutcome.End
            ? StepResult.Done(result.Message) with
            {
                Job = job with { Subjects = [job.Subjects[0]] },
            }
            : result;
    }

    private static StepResult Choose(Job job, StepInput input)
    {
        if (PrimaryOf(job, input) is not { } primary)
        {
            return Fail($"{input.State.NameOf(MoveJob.InstanceOf(job))} is no longer the primary; try again");
        }

        if (AutomaticSwitchovers.IsOrphaned(input.State, job, primary))
        {
            return new StepResult(StepOutcome.End, $"{primary.DisplayName} stays the primary, because it no longer has to leave");
        }

        if (ReplicationCheck.IsMissing(primary.Spec) && !job.Get(AcceptLoss))
        {
            return Fail(
                $"{primary.DisplayName} stays the primary: nothing replicates its volumes, so no other replica has its data. "
                    + $"Replace 'replicas' with 'home: standby', or discard the data with "
                    + $"'{Suggestion.Switchover.For(primary.Instance.First)} --accept-loss'"
            );
        }

        if (
            job.Get(AcceptLoss)
            && job.Get(SuccessorNode).Length == 0
            && CommitQuorum.AwaitedAtStart(input.State, primary).Count > 0
        )
        {
            return new StepResult(StepOutcome.End, $"{primary.DisplayName} stays the primary, and starts without its followers")
            {
                Instances = input.Replaced(primary, $"job {job.Id} accepted the data of the primary without its followers"),
            };
        }

        if (primary.Spec.IsSynchronous && !job.Get(AcceptLoss) && !IsQuorumSettled(input, primary))
        {
            return input.Waited < QuorumTimeout
                ? StepResult.Wait($"waiting until the followers of {primary.DisplayName} are in sync")
                : Fail($"{primary.DisplayName} stays the primary: no follower is known to have all of its commits");
        }

        var toReboot = RollJob.FindNodesToReboot(input.State);
        var services = job.Get(DrainMoves.Automatic) ? FindNodeOfServices(input.State, primary) : null;
        var successor = input
            .State.Running.Assignments.CopiesOf(primary.Instance)
            .Where(copy =>
                CanTakeOver(copy, input)
                && (
                    job.Get(SuccessorNode).Length == 0
                        ? AutomaticSwitchovers.Stays(input.State, copy)
                        : input.State.Nodes.Find(copy.Node)?.Name == job.Get(SuccessorNode)
                )
            )
            .OrderBy(copy =>
                toReboot.Count > 0 && (!copy.InSync || toReboot.Contains(input.State.Nodes.Find(copy.Node)?.Name ?? ""))
            )
            .ThenByDescending(copy => copy.InSync && copy.Node == services)
            .ThenByDescending(copy => input.PositionOf(copy)?.Value ?? 0)
            .FirstOrDefault();
        if (
            successor is not null
            && !job.Get(AcceptLoss)
            && !job.Get(Job.Force)
            && input.HoldOf(primary, StopKind.Interruption) is { } hold
        )
        {
            return hold.NeedsOperator || input.Waited > StartTimeout
                ? Fail($"{primary.DisplayName} stays the primary, unless you use --force: {hold.Reason}")
                : StepResult.Wait(hold.Reason);
        }

        return successor is not null
            ? StepResult.Done() with
            {
                Job = job.With(Successor, successor.Instance),
            }
            : Fail(
                $"{primary.DisplayName} stays the primary: "
                    + $"{(job.Get(SuccessorNode).Length > 0 ? $"node {job.Get(SuccessorNode)} has no" : "there is no")} other "
                    + $"replica that is healthy; '{Suggestion.Show.For(primary.Instance.Component)}' shows the replicas"
            );
    }

    /// <summary>Returns where a database's project runs or is about to move. A primary there saves a later switchover.</summary>
    private static NodeId? FindNodeOfServices(ClusterState state, Assignment primary) =>
        state.Running.Assignments.Find(new InstanceId(primary.Spec.ProjectName, 0)) switch
        {
            null or { Role: not InstanceRole.Alone } => null,
            var main when state.Nodes.Find(main.Node) is { State: NodeState.Draining } => main.Standby,
            var main => main.Node,
        };

    /// <summary>Runs the 'demote' hook, so that the primary can finish its writes before it is stopped.</summary>
    private static StepResult Demote(Job job, StepInput input)
    {
        if (
            PrimaryOf(job, input) is not { } primary
            || !primary.Spec.Hooks.ContainsKey(HookNames.Demote)
            || IsPrimaryAbandoned(job, input, primary)
            || (job.Get(AcceptLoss) && !input.State.Running.IsServing(primary))
        )
        {
            return StepResult.Done();
        }

        var result = WorkStep.Do(
            job,
            input,
            new JobWork
            {
                Node = primary.Node,
                Action = JobWork.Hook,
                Arguments = new() { Hook = HookNames.Demote },
            },
            $"the hook {HookNames.Demote}",
            HandoverTimeout
        );
        return result.Outcome == StepOutcome.Halt ? StepResult.RollBack(result.Message) : result;
    }

    private static StepResult Stop(Job job, StepInput input)
    {
        if (PrimaryOf(job, input) is not { } primary || SuccessorOf(job, input) is not { } successor)
        {
            return StepResult.RollBack("the replicas or their roles changed during the switchover");
        }

        if (CanTakeOver(successor, input) && IsPrimaryAbandoned(job, input, primary))
        {
            return input.IsFenced(primary)
                ? Promote(job, input, primary, successor)
                : StepResult.Wait(
                    $"{successor.DisplayName} takes over as soon as {primary.DisplayName} is known to have stopped"
                );
        }

        if (!CanTakeOver(successor, input) || !input.IsResponsive(primary.Node))
        {
            var cause = input.IsResponsive(primary.Node)
                ? $"{successor.DisplayName} is not healthy"
                : $"the node of {primary.DisplayName} does not answer";
            var hint =
                input.IsResponsive(primary.Node) || input.State.Nodes.Find(primary.Node) is { MayBeAbandoned: false }
                    ? ""
                    : "; --accept-loss discards the writes that exist only on the primary";
            return StepResult.RollBack($"{cause}, so {primary.DisplayName} stays the primary{hint}");
        }

        if (primary.Wanted)
        {
            return StepResult.Wait($"stopping {primary.DisplayName}") with
            {
                Job = job.With(Position, input.PositionOf(primary)?.Value ?? 0),
                Instances = [input.Decide(primary, JobDecision.Stop, $"job {job.Id} makes {successor.DisplayName} the primary")],
            };
        }

        return input.HasStopped(primary)
            ? CatchUp(job, input, primary, successor)
            : StepResult.Wait($"stopping {primary.DisplayName}");
    }

    private static StepResult CatchUp(Job job, StepInput input, Assignment primary, Assignment successor)
    {
        if (successor.Spec.Hooks.ContainsKey(HookNames.Position))
        {
            // The primary has stopped, so the replication position that it has reported by now is final. Components that cannot
            // report a position must replicate all writes before they exit.
            var last = Math.Max(
                job.Get(Position)
                    ?? throw new FormatException($"job {job.Id} has not recorded the primary's replication position"),
                CurrentPosition(input, primary, primary)?.Value ?? 0
            );
            var (successorPosition, isKnown) = (
                CurrentPosition(input, primary, successor)?.Value,
                CurrentPosition(input, primary, primary) is not null
            );
            if (primary.Spec.IsSynchronous)
            {
                // A stopped container reports no position, but each of its commits is on one of the holders.
                var held = CommitQuorum
                    .HoldersOf(input.State.Running, primary)
                    .ConvertAll(copy => CurrentPosition(input, primary, copy)?.Value);
                (last, isKnown) = (Math.Max(last, held.Max() ?? 0), held.Count > 0 && !held.Contains(null));
            }

            if (successorPosition is not { } position || position < last || !isKnown)
            {
                // The time that the primary took to stop is not the follower's.
                var stoppedMs = input.State.PastMs(input.State.Running.StatusOf(primary)?.SinceMs ?? 0);
                if (
                    input.Waited <= HandoverTimeout
                    || (primary.Spec.IsSynchronous && input.NowMs - stoppedMs <= HandoverTimeout.TotalMilliseconds)
                )
                {
                    return StepResult.Wait(
                        $"{successor.DisplayName} is catching up with the last writes of {primary.DisplayName}"
                    );
                }

                var cause = successorPosition is { } reached
                    ? $"is at position {Text(reached)} of {Text(last)} and is not catching up"
                    : $"cannot take over: its '{HookNames.Position}' hook fails";
                return job.Get(AcceptLoss)
                    ? Promote(job, input, primary, successor)
                    : StepResult.RollBack($"{successor.DisplayName} {cause}, so {primary.DisplayName} stays the primary");
            }
        }

        return Promote(job, input, primary, successor);
    }

    /// <summary>An operator who moves a primary has not chosen its successor.</summary>
    private static StepResult Promote(Job job, StepInput input, Assignment primary, Assignment successor)
    {
        var reason = $"job {job.Id} made this replica the primary in place of {primary.DisplayName}";
        var promotion = input.Decide(successor, JobDecision.MakePrimary, reason) with { PrimaryChanged = primary.Changed };
        return StepResult.Done($"{successor.DisplayName} becomes the primary") with
        {
            Instances = [job.Kind == Name ? promotion.WithChoiceOf(job) : promotion],
        };
    }

    private static StepResult Start(Job job, StepInput input)
    {
        if (SuccessorOf(job, input) is not { Role: not InstanceRole.Follower } successor)
        {
            return new StepResult(StepOutcome.End, $"{job.Get(Successor)} became the primary, but has lost that role since");
        }

        if (input.State.Running.IsServing(successor))
        {
            return StepResult.Done($"{successor.DisplayName} on {input.State.Nodes.Find(successor.Node)?.Name} is the primary");
        }

        return input.IsRemoved(successor.Node) || input.Waited > StartTimeout
            ? Fail(
                $"{successor.DisplayName} is the primary, but not healthy: "
                    + $"{Sentence.WithPeriod(input.State.Running.StatusOf(successor)?.Detail ?? "")} "
                    + $"'{Suggestion.Explain.For(successor)}' shows more"
            )
            : StepResult.Wait(job.Message);
    }

    /// <summary>
    /// Undoes the 'demote' hook by restarting the primary, so that the primary accepts writes again. The hook of a synchronous
    /// primary does not stop its writes.
    /// </summary>
    private static StepResult Restart(Job job, StepInput input)
    {
        if (WorkStep.End(job, input) is { Outcome: StepOutcome.Wait } wait)
        {
            return wait;
        }

        var done = StepResult.Done() with { Job = job.With(Position, null) with { Work = null } };
        return
            job.Get(Position) is null
            && PrimaryOf(job, input) is { Wanted: true, Spec.IsSynchronous: false } primary
            && primary.Spec.Hooks.ContainsKey(HookNames.Demote)
            ? done with
            {
                Instances = [input.Decide(primary, JobDecision.Restart, $"job {job.Id} was rolled back")],
            }
            : done;
    }

    /// <summary>Waits for the primary to be restarted, which the planner does once this job has unlocked the instance.</summary>
    private static StepResult AwaitPrimaryRestart(Job job, StepInput input) =>
        PrimaryOf(job, input) is { Wanted: false } primary && input.IsResponsive(primary.Node) && input.Waited < HandoverTimeout
            ? StepResult.Wait($"starting {primary.DisplayName} again")
            : StepResult.Done();

    /// <summary>
    /// Whether to continue without the primary: the operator accepted data loss, and the primary's node is unresponsive.
    /// </summary>
    private static bool IsPrimaryAbandoned(Job job, StepInput input, Assignment primary) =>
        job.Get(AcceptLoss) && !input.IsResponsive(primary.Node);

    private static ReplicaPosition? CurrentPosition(StepInput input, Assignment primary, Assignment copy) =>
        input.PositionOf(copy) is { } reported
        && reported.Applied >= Math.Max(primary.Changed.Value, input.State.Running.StatusOf(primary)?.Changed.Value ?? 0)
            ? reported
            : null;

    private static bool IsQuorumSettled(StepInput input, Assignment primary) =>
        CommitQuorum.HoldersOf(input.State.Running, primary) is [_, ..] holders
        && holders.TrueForAll(copy => CanTakeOver(copy, input));

    private static bool CanTakeOver(Assignment copy, StepInput input) =>
        copy.Role == InstanceRole.Follower && input.IsResponsive(copy.Node) && input.State.Running.IsServing(copy);

    private static Assignment? PrimaryOf(Job job, StepInput input) =>
        input.State.Running.Assignments.Find(MoveJob.InstanceOf(job)) is { Role: InstanceRole.Primary } primary ? primary : null;

    private static Assignment? SuccessorOf(Job job, StepInput input) =>
        job.Get(Successor) is { } successor ? input.State.Running.Assignments.Find(successor) : null;

    private static StepResult Fail(string message) => new(StepOutcome.Fail, message);

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
