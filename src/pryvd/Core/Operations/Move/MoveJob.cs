using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Moves an instance and its data, if any, to another node. The data folder is copied while the instance runs, and the remaining
/// changes are copied after it has stopped. A single Raft log entry then reassigns the instance and its data (invariant 11 in
/// docs/contributing/promises.md). Until that entry is written, the move can be rolled back completely.
/// </summary>
public static class MoveJob
{
    /// <summary>The bandwidth limit in bytes per second, or absent for no limit.</summary>
    public static readonly JobField<long?> Limit = JobField.OptionalInteger("limit");

    /// <inheritdoc cref="Job.Keep"/>
    public static readonly JobField<long?> Keep = Job.Keep;

    /// <summary>If set, all data on the source and target nodes is compared again before the instance stops.</summary>
    public static readonly JobField<bool> Verify = JobField.Flag("verify");

    /// <summary>If set, the move ignores the component's data residency restriction ('stays_in').</summary>
    public static readonly JobField<bool> MayLeave = JobField.Flag("may_leave");

    /// <summary>The move is rolled back before the instance stops if the last copy is expected to take longer than this.</summary>
    public static readonly JobField<long?> MaxDowntimeMs = JobField.OptionalInteger("max_downtime_ms");

    /// <summary>How long the last copy is expected to take. Absent until the target has estimated it.</summary>
    public static readonly JobField<long?> ExpectedDowntimeMs = JobField.OptionalInteger("expected_downtime_ms");

    private const string Name = "move";
    private static readonly JobField<string> From = Job.From;
    private static readonly JobField<string> To = JobField.Text("to");

    /// <summary>The cluster time since which the move has been waiting for the budget. Absent if it is not waiting.</summary>
    private static readonly JobField<long?> HeldSinceMs = JobField.OptionalInteger("held_since_ms");

    /// <summary>How long to wait for an unresponsive source, which may be restarting, before the move is rolled back.</summary>
    private static readonly TimeSpan SourceTimeout = TimeSpan.FromMinutes(30);

    /// <summary>The wait for a target is short, because the instance could meanwhile be restored, or moved elsewhere.</summary>
    private static readonly TimeSpan TargetTimeout = TimeSpan.FromSeconds(90);

    /// <summary>How long the move waits for an unresponsive node once the instance has been stopped.</summary>
    private static readonly TimeSpan StoppedUnresponsiveTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long the move waits for the other instances of the component.</summary>
    private static readonly TimeSpan BudgetTimeout = TimeSpan.FromMinutes(30);

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(
        Name,
        [
            new("check", Check),
            .. SwitchoverJob.EmbeddedSteps,
            new("copy", Copy, WorkStep.Stop),
            new("freeze", FreezeSteps.Freeze, FreezeSteps.Thaw) { StopsInstance = true },
            new("switch", Switch, WorkStep.Stop, LocksSubjects: true) { StopsInstance = true },
            new("start", Start, IsFinal: true),
            new("thaw", FreezeSteps.Thaw, IsFinal: true),
        ]
    );

    /// <param name="to">Name of the target node, or null to let the cluster choose the best node.</param>
    public static Job Create(InstanceId instance, string? to) =>
        new Job
        {
            Kind = Name,
            Subjects = [JobRules.SubjectOf(instance)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(To, to ?? "");

    /// <summary>
    /// Whether the move is copying the data for the last time. In this step, the source node sends data only after the instance
    /// has stopped.
    /// </summary>
    public static bool IsFinalPass(Job job) => job is { Step: "switch", State: JobState.Running };

    /// <summary>
    /// Returns the instance that the job moves from the given source node to the given target node, or null if the job is not
    /// such a move.
    /// </summary>
    public static InstanceId? MovedInstance(ClusterState state, Job job, NodeId from, NodeId to) =>
        job.Kind == Name && state.Nodes.FindActive(job.Get(From))?.Id == from && state.Nodes.FindActive(job.Get(To))?.Id == to
            ? InstanceOf(job)
            : null;

    internal static bool IsChoosingTarget(Job job) => job is { Kind: Name, Step: "check" };

    public static InstanceId InstanceOf(Job job) => JobRules.InstanceOf(job.Subjects[0])!.Value;

    /// <summary>Returns the node that the job copies from, or null if that node has left the cluster.</summary>
    public static Node? SourceOf(ClusterState state, Job job) => state.Nodes.FindActive(job.Get(From));

    /// <summary>
    /// Returns the assignment to use when choosing the target node of a move. Its 'stays_in' location restriction is removed if
    /// this move may ignore it.
    /// </summary>
    public static Assignment ForPlacement(Job job, Assignment assignment) =>
        job.Get(MayLeave) ? assignment with { Spec = assignment.Spec with { StaysIn = "" } } : assignment;

    /// <summary>Returns the instance and the chosen node of a move that has not reassigned the instance yet, or null.</summary>
    internal static (Assignment Assignment, Node To)? FindPendingMove(ClusterState state, Job job) =>
        job is { Kind: Name, State: JobState.Running }
        && state.Running.Assignments.Find(InstanceOf(job)) is { } assignment
        && SourceOf(state, job)?.Id == assignment.Node
        && state.Nodes.FindActive(job.Get(To)) is { } to
            ? (assignment, to)
            : null;

    private static StopHold? FindHold(Job job, StepInput input, Assignment assignment, Node target)
    {
        if (job.Get(Job.Force))
        {
            return null;
        }

        var kind = assignment.Role == InstanceRole.Primary ? StopKind.Interruption : StopKind.Move;
        var hold = input.StartErrorOf(assignment, target) ?? input.HoldOf(assignment, kind);
        return hold is { NeedsOperator: true }
            ? hold with
            {
                Reason = $"{hold.Reason.TrimEnd('.')}. --force moves it anyway",
            }
            : hold;
    }

    /// <summary>Ends the copy step only when the instance may stop, and its target still has room.</summary>
    private static StepResult WhenStoppable(Job job, StepInput input, Assignment assignment, Node target, StepResult result)
    {
        if (result.Outcome != StepOutcome.Done)
        {
            return result;
        }

        if (FindHold(job, input, assignment, target) is { } hold)
        {
            if (hold.NeedsOperator || input.NowMs - job.Get(HeldSinceMs) > BudgetTimeout.TotalMilliseconds)
            {
                return StepResult.RollBack($"{assignment.DisplayName} was not moved: {hold.Reason}");
            }

            return StepResult.Wait(hold.Reason) with
            {
                Job = job.Get(HeldSinceMs) is null ? job.With(HeldSinceMs, input.NowMs) : null,
            };
        }

        if (job.Get(HeldSinceMs) is not null && assignment.Spec.KeepsData && result.Job?.Get(Job.SwapsRoles) != true)
        {
            // Otherwise the instance would be down while everything that it has written during the wait is copied.
            return StepResult.Wait("copying the changes that were made during the wait") with
            {
                Job = job.With(HeldSinceMs, null) with { Work = null },
            };
        }

        // A target that has just missed a report gets time in the following steps.
        return
            input.IsResponsive(target.Id) && input.DestinationOf(ForPlacement(job, assignment), target.Id) is { Node: null } none
            ? StepResult.RollBack($"{assignment.DisplayName} was not moved: {none.Error}")
            : result;
    }

    private static StepResult Check(Job job, StepInput input)
    {
        var instance = InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } assignment)
        {
            return Fail($"{input.State.NameOf(instance)} does not exist; 'pryvd ps' shows all projects");
        }

        var (from, requested) = (
            input.State.Nodes.Find(assignment.Node),
            job.Get(To).Length == 0 ? null : input.State.Nodes.FindActive(job.Get(To))
        );
        string? error = null;
        if (LostHome.IsHomeNodeRemoved(input.State, assignment))
        {
            error = LostHome.Explain(input.State, assignment);
        }
        else if (from is null || !input.IsResponsive(assignment.Node))
        {
            error = $"the project's current node {from?.Name ?? assignment.Node.Value} does not answer";
        }
        else if (input.State.Running.StatusOf(assignment) is { State: InstanceState.DataLost } lost)
        {
            error = $"the project's data is lost: {lost.Detail}";
        }
        else if (assignment.Spec.OnEachNode)
        {
            error = $"{assignment.Instance.Component} runs one instance on each node, so this instance must stay on {from.Name}";
        }
        else if (assignment is { Wanted: true, Spec.Schedule: not null })
        {
            error = "the project's scheduled run is in progress; it can move when the run has finished";
        }
        else if (requested is null && job.Get(To).Length > 0)
        {
            error = $"there is no node {job.Get(To)}";
        }
        else if (requested?.Id == assignment.Node)
        {
            error = "the project is already on that node";
        }

        var destination = error is null
            ? input.DestinationOf(ForPlacement(job, assignment), requested?.Id)
            : Destination.None(error);
        if (
            destination.Node is { } chosen
            && !job.Get(Job.Force)
            && MachineNeeds.FindUnmet(input.State, assignment, chosen) is { } need
        )
        {
            destination = Destination.None($"{need.Explain(chosen.Name)}. --force moves it nevertheless");
        }

        if (destination.Node is not null && FindHold(job, input, assignment, destination.Node) is { NeedsOperator: true } hold)
        {
            destination = Destination.None(hold.Reason);
        }

        return destination.Node is { } to
            ? StepResult.Done() with
            {
                Job = job.With(From, from!.Name).With(To, to.Name),
            }
            : Fail($"{input.State.NameOf(instance)} was not moved: {destination.Error}");
    }

    private static StepResult Copy(Job job, StepInput input) => WithAssignmentAndTarget(job, input, (assignment, target) =>
        {
            if (!assignment.Spec.KeepsData)
            {
                return WhenStoppable(job, input, assignment, target, StepResult.Done());
            }

            if (input.SilenceOf(target.Id) > TargetTimeout)
            {
                return StepResult.RollBack(
                    $"{assignment.DisplayName} was not moved: node {target.Name} has not answered for {TargetTimeout.TotalSeconds:0} s"
                );
            }

            var result = WorkStep.Do(
                job,
                input,
                new JobWork { Node = target.Id, Action = JobWork.Copy },
                "the copy",
                TimeSpan.MaxValue
            );
            if (result.Outcome == StepOutcome.Done && input.OutputOf(job.Work!).SwapsRoles)
            {
                result = result with { Job = result.Job!.With(Job.SwapsRoles, true) };
            }

            return result.Outcome switch
            {
                StepOutcome.Halt => StepResult.RollBack(result.Message),
                StepOutcome.Done when assignment.Wanted => WhenStoppable(
                    job,
                    input,
                    assignment,
                    target,
                    CheckDowntime(result.Job!, input.OutputOf(job.Work!))
                ),
                StepOutcome.Wait when input.SilenceOf(assignment.Node) > SourceTimeout => StepResult.RollBack(
                    $"node {job.Get(From)} has not answered for {SourceTimeout.TotalMinutes:0} minutes"
                ),
                _ => result,
            };
        });

    private static StepResult CheckDowntime(Job job, Pryv.Internal.V1.WorkOutput copied)
    {
        if (!copied.HasLastPassMs)
        {
            return StepResult.Done() with { Job = job };
        }

        var estimated = job.With(ExpectedDowntimeMs, copied.LastPassMs);
        return copied.LastPassMs > job.Get(MaxDowntimeMs)
            ? StepResult.RollBack(
                $"the project was not stopped, because it would be down for longer than --max-downtime{DowntimeText(estimated)}. "
                    + "Move it when it writes less, or raise the limit"
            )
            : StepResult.Done() with
            {
                Job = estimated,
            };
    }

    private static string DowntimeText(Job job) =>
        job.Get(ExpectedDowntimeMs) is { } ms
            ? $"; expected downtime: {JobMessages.Time(TimeSpan.FromSeconds(Math.Ceiling(ms / 100.0) / 10))} plus a restart"
            : "";

    private static StepResult Switch(Job job, StepInput input) => WithAssignmentAndTarget(job, input, (assignment, target) =>
        {
            var isUnresponsive =
                input.Waited > StoppedUnresponsiveTimeout
                && !(input.IsResponsive(target.Id) && input.IsResponsive(assignment.Node));
            if (!assignment.Spec.KeepsData)
            {
                if (!assignment.Wanted && input.HasStopped(assignment))
                {
                    return Reassign(job, input, assignment, target);
                }

                return isUnresponsive
                    ? RollBackUnresponsive(job)
                    : StepResult.Wait($"stopping {assignment.DisplayName}") with
                    {
                        Instances = assignment.Wanted ? [Stop(job, input, assignment, target)] : [],
                    };
            }

            var swapsRoles = job.Get(Job.SwapsRoles);
            if (swapsRoles && job.Work is null && !(assignment.History.Sync.InSync && assignment.Standby == target.Id))
            {
                return StepResult.RollBack(
                    $"the standby on {target.Name} fell behind during the move. Move {assignment.DisplayName} again when it is in sync"
                );
            }

            if (job.Work is not { } work)
            {
                return StepResult.Wait(
                    swapsRoles
                        ? $"stopping {assignment.DisplayName} and promoting its standby"
                        : $"stopping {assignment.DisplayName} and copying the remaining changes{DowntimeText(job)}"
                ) with
                {
                    Job = job with
                    {
                        Work = new JobWork
                        {
                            Node = target.Id,
                            Action = JobWork.Copy,
                            Arguments = new() { Mode = WorkMode.FinalPass },
                        },
                    },
                    Instances = assignment.Wanted ? [Stop(job, input, assignment, target)] : [],
                };
            }

            return input.ResultOf(work) switch
            {
                { State: WorkState.Done } when assignment.Changed.Value > work.AssignedAt => StepResult.Wait(
                    "the project changed during the move, so the copy of its data is verified again"
                ) with
                {
                    Job = job with { Work = null },
                },
                { State: WorkState.Done } when input.HasStopped(assignment) => Reassign(job, input, assignment, target),
                { State: WorkState.Failed or WorkState.Lost } failed => StepResult.RollBack(
                    $"the {(swapsRoles ? "promotion of the standby" : "final copy")} on {target.Name} failed: {failed.Detail}"
                ),
                _ when isUnresponsive => RollBackUnresponsive(job),
                _ => StepResult.Wait(job.Message),
            };
        });

    private static StepResult RollBackUnresponsive(Job job) =>
        StepResult.RollBack($"node {job.Get(From)} or node {job.Get(To)} does not answer");

    private static JobDecision Stop(Job job, StepInput input, Assignment assignment, Node target) =>
        input.Decide(assignment, JobDecision.Stop, $"job {job.Id} moves the project to node {target.Name}");

    private static StepResult Reassign(Job job, StepInput input, Assignment assignment, Node target)
    {
        var destination = input.DestinationOf(ForPlacement(job, assignment), target.Id);
        return destination.Node is null
            ? StepResult.RollBack(destination.Error)
            : StepResult.Done($"starting {assignment.DisplayName} on {target.Name}") with
            {
                Job = FormerPlacements.Record(job, assignment) with { Work = null },
                Instances =
                [
                    input
                        .Decide(
                            assignment,
                            JobDecision.Move,
                            $"moved here{(assignment.Spec.KeepsData ? " with its data" : "")} by job {job.Id}: {job.Cause}"
                        )
                        .WithChoiceOf(job) with
                    {
                        Node = target.Id,
                        Ports = destination.Ports,
                        NodeChanged = target.Changed,
                    },
                ],
            };
    }

    private static StepResult Start(Job job, StepInput input)
    {
        var instance = InstanceOf(job);
        if (
            input.State.Running.Assignments.Find(instance) is not { } assignment
            || (
                assignment.Spec.KeepsData
                    ? assignment.HomeJob != job.Id
                    : input.State.Nodes.Find(assignment.Node)?.Name != job.Get(To)
            )
        )
        {
            return new StepResult(
                StepOutcome.End,
                $"{input.State.NameOf(instance)} was moved to {job.Get(To)}, but has been reassigned or changed since"
            );
        }

        if (input.IsRemoved(assignment.Node))
        {
            var advice = LostHome.PreviousCopyAdvice(input.State, assignment);
            return Fail(
                $"{input.State.NameOf(instance)} was moved to node {job.Get(To)}, which was then removed from the cluster. {advice}".TrimEnd()
            );
        }

        var oldDataText = "";
        if (CopyPolicy.LeavesMirrorSeed(job))
        {
            oldDataText = $"; the old data on {job.Get(From)} becomes the standby if that node is available";
        }
        else if (assignment.Spec.KeepsData)
        {
            oldDataText =
                job.Get(Keep) == 0 && assignment.Wanted
                    ? $"; the old data on {job.Get(From)} is deleted"
                    : $"; the old data stays on {job.Get(From)} until it expires, in homes/{instance}.moved-{job.Id}";
        }

        oldDataText += FormerPlacements.DescribeContainers(input.State, job, assignment);
        var status = input.State.Running.StatusOf(assignment);
        if (!assignment.Wanted)
        {
            return StepResult.Done(
                $"{input.State.NameOf(instance)} was moved to {job.Get(To)} and is still stopped{oldDataText}"
            );
        }

        if (input.State.Running.IsServing(assignment) || RunOnce.IsDone(assignment, status))
        {
            return StepResult.Done($"{input.State.NameOf(instance)} runs on {job.Get(To)}{oldDataText}");
        }

        var hasFailed =
            status?.State is InstanceState.CrashLoop or InstanceState.DataLost
            || DrillHandovers.HasFailedChecks(job, status)
            || BalanceJobs.HasFailedChecks(job, status);
        return hasFailed || input.Waited > StartTimeout
            ? Fail(
                $"{input.State.NameOf(instance)} is on {job.Get(To)}{(assignment.Spec.KeepsData ? " with its data" : "")}, but is not "
                    + $"healthy on that node: {status?.Detail ?? "its node has reported nothing"}. "
                    + $"'{Suggestion.Move.For(input.State, instance)} --to {job.Get(From)}' moves the project back"
            )
            : StepResult.Wait(job.Message);
    }

    /// <summary>
    /// Looks up the instance being moved and its target node, and runs the step with them. If either no longer exists, the move
    /// is rolled back.
    /// </summary>
    private static StepResult WithAssignmentAndTarget(Job job, StepInput input, Func<Assignment, Node, StepResult> step)
    {
        var running = input.State.Running;
        if (
            running.Assignments.Find(InstanceOf(job)) is not { } assignment
            || running.Components[assignment.Instance.Component] is var component
                && (component.Deleting || !component.Spec.Has(assignment.Instance))
        )
        {
            return StepResult.RollBack($"{input.State.NameOf(InstanceOf(job))} was removed");
        }

        if (SourceOf(input.State, job)?.Id != assignment.Node)
        {
            return StepResult.RollBack($"{assignment.DisplayName} is no longer on {job.Get(From)}");
        }

        return input.State.Nodes.FindActive(job.Get(To)) is { } target
            ? step(assignment, target)
            : StepResult.RollBack($"node {job.Get(To)} no longer belongs to the cluster");
    }

    private static StepResult Fail(string message) => new(StepOutcome.Fail, message);
}
