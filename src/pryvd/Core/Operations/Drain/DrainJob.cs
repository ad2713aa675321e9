using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Networking;

namespace Pryvd.Operations;

/// <summary>
/// Drains a node: no new instances are placed on the node, and movable instances are moved to other nodes. The planner performs
/// the moves; the job only waits for them.
/// </summary>
public static class DrainJob
{
    private const string Name = "drain";
    private static readonly JobField<string> Node = Job.Node;
    private static readonly JobField<string> Before = Job.NodeStateBefore;
    private static readonly JobField<bool> AcceptsLoss = JobField.Flag("accept_loss");

    /// <summary>If set, instances are moved although they or others of their component do not start.</summary>
    internal static readonly JobField<bool> Force = Job.Force;

    /// <summary>An instance that has failed gets this long to recover before the drain gives up.</summary>
    private static readonly TimeSpan FailureGrace = TimeSpan.FromSeconds(5);

    public static readonly JobKind Kind = new(Name, [new("drain", Drain, Restore), new("leave", Leave)]);

    public static Job Create(Node node, bool acceptsLoss = false) =>
        new Job
        {
            Kind = Name,
            Subjects = [$"node/{node.Name}"],
            Values = ImmutableSortedDictionary<string, string>.Empty,
            Step = Kind.Steps[0].Name,
        }
            .With(Node, node.Name)
            .With(AcceptsLoss, acceptsLoss);

    internal static Job? FindRunning(ClusterState state, Node node) =>
        state.Jobs.Values.FirstOrDefault(job => job is { Kind: Name, State: JobState.Running } && job.Get(Node) == node.Name);

    /// <summary>Returns the instances that must leave the node, and those that have left but whose process is still stopping.</summary>
    internal static IReadOnlyList<string> RemainingInstances(StepInput input, Node node) =>
        [.. InstancesToMove(input.State, node), .. input.LeftoversOn(node.Id).Select(instance => $"{instance}")];

    internal static StopHold? HoldOf(StepInput input, Assignment assignment) =>
        input.HoldOf(assignment, assignment.Role == InstanceRole.Primary ? StopKind.Interruption : StopKind.Move);

    /// <summary>Returns the lasting reason why an instance cannot leave the node without an outage, or null.</summary>
    internal static string? FindFailure(StepInput input, Node node, IReadOnlyList<string> remaining) =>
        input.Waited < FailureGrace
            ? null
            : input
                .State.Running.Assignments.On(node.Id)
                .Where(assignment =>
                    input.State.Running.IsServing(assignment) && !input.Ignored.Contains(assignment.Instance.Component)
                )
                .IntersectBy(remaining, assignment => $"{assignment.Instance}")
                .DistinctBy(assignment => assignment.Instance.Component)
                .Select(assignment => input.StartErrorOf(assignment, null) ?? HoldOf(input, assignment))
                .FirstOrDefault(hold => hold is { NeedsOperator: true })
                ?.Reason;

    /// <summary>
    /// Returns the instances that must leave the node: those that can run elsewhere, and primaries that can hand their role to a
    /// replica.
    /// </summary>
    internal static IReadOnlyList<string> InstancesToMove(ClusterState state, Node node) =>
        [
            .. state
                .Running.Assignments.On(node.Id)
                .Where(assignment =>
                    (assignment.Spec.MayRunElsewhere && !IsAtRest(state, assignment))
                    || DrainMoves.MovesWithData(assignment)
                    || AutomaticSwitchovers.IsPending(state, assignment)
                )
                .Select(assignment => assignment.Instance.ToString()),
        ];

    /// <summary>
    /// Returns true if the instance is stopped or is a finished run-once instance. Such an instance stays on the drained node
    /// until it has to run again.
    /// </summary>
    private static bool IsAtRest(ClusterState state, Assignment assignment)
    {
        var status = state.Running.StatusOf(assignment);
        return state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Deleting: false } component
            && (
                component.Stopped
                    ? !assignment.Wanted && status is null or { State: InstanceState.Stopped }
                    : component.Spec.Schedule is null
                        && assignment.RunVersion == component.RunVersion
                        && RunOnce.IsDone(assignment, status)
            );
    }

    private static StepResult Drain(Job job, StepInput input) =>
        input.State.Nodes.FindActive(job.Get(Node)) is { } node
            ? StepResult.Done() with
            {
                Job = job.With(Before, PreviousNodeState.Capture(node)),
                Nodes = [new JobNodeAction(node.Name, NodeActions.Drain)],
            }
            : NodeRemoved(job);

    private static StepResult Leave(Job job, StepInput input)
    {
        if (input.State.Nodes.FindActive(job.Get(Node)) is not { } node)
        {
            return NodeRemoved(job);
        }

        var leaving = RemainingInstances(input, node);
        if (leaving.Count == 0 && !job.Get(AcceptsLoss) && AwaitedStandby(input, node) is { } assignment)
        {
            return PreviousNodeState.Desired(node) == NodeState.Draining
                ? StepResult.Wait(WaitForStandby(job, input, assignment))
                : new StepResult(
                    StepOutcome.Fail,
                    $"the drain of {node.Name} was cancelled while the standby of {assignment.DisplayName} was still on the node"
                );
        }

        if (leaving.Count == 0)
        {
            return ServingNodes.FindWithdrawalWait(input.State, node, input.Waited) is { } wait
                ? StepResult.Wait(wait)
                : StepResult.Done($"{node.Name} is drained; 'pryvd node restore {node.Name}' returns it to service");
        }

        if (PreviousNodeState.Desired(node) == NodeState.Draining && FindFailure(input, node, leaving) is { } failure)
        {
            return new StepResult(
                StepOutcome.Fail,
                $"the drain of {node.Name} is halted, and continues after a repair or with 'pryvd node drain {node.Name} --force': {failure}"
            );
        }

        var have = leaving.Count == 1 ? "has" : "have";
        return PreviousNodeState.Desired(node) == NodeState.Draining
            ? StepResult.Wait(
                $"waiting until {JobMessages.Names(leaving)} {have} left; {DescribeWait(input.State, node, leaving[0])}"
            )
            : new StepResult(
                StepOutcome.Fail,
                $"{node.Name} is {PreviousNodeState.Desired(node).Word()} now: the drain was cancelled while "
                    + $"{JobMessages.Names(leaving)} {(leaving.Count == 1 ? "was" : "were")} still on the node"
            );
    }

    private static string DescribeWait(ClusterState state, Node node, string first) =>
        state
            .Running.Assignments.On(node.Id)
            .Select(assignment => state.Running.Components[assignment.Instance.Component].Blocked)
            .FirstOrDefault(blocked =>
                blocked?.Operation == BlockedOperation.Move && state.Running.Assignments.Find(blocked.Instance)?.Node == node.Id
            )
            is { } blocked
            ? $"{state.NameOf(blocked.Instance)} keeps running there: {blocked.Reason}"
            : $"'{Suggestion.Explain.For(first)}' shows the reason for the wait";

    /// <summary>
    /// Returns an instance whose standby copy must still be moved off this node, or null. Copies that no other node could store
    /// are ignored.
    /// </summary>
    private static Assignment? AwaitedStandby(StepInput input, Node node)
    {
        if (node.IsUnresponsive)
        {
            return null;
        }

        var all = input.State.Running.Assignments.All;
        return all.FirstOrDefault(assignment => assignment.History.PreviousStandby == node.Id)
            ?? all.Where(assignment => assignment.Standby == node.Id)
                .FirstOrDefault(assignment =>
                    CopyPolicy.IsHomeUnavailable(input.State, assignment)
                    || (!Standbys.StaysWhileDrained(assignment, node) && input.DestinationOf(assignment, null).Node is not null)
                );
    }

    private static string WaitForStandby(Job job, StepInput input, Assignment assignment)
    {
        if (CopyPolicy.IsHomeUnavailable(input.State, assignment))
        {
            return $"{job.Get(Node)} has the newest copy of {assignment.DisplayName}, whose own node is unavailable. Waiting "
                + $"until that node is back, or until you run '{Suggestion.Failover.For(assignment)}', which loses "
                + StandbyLoss.Describe(assignment, input.StandbyOf(assignment));
        }

        return $"waiting until another node has a complete standby of {assignment.DisplayName}; "
            + $"'{Suggestion.Show.For(assignment.Instance.Component)}' shows its progress";
    }

    private static StepResult Restore(Job job, StepInput input) =>
        input.State.Nodes.FindActive(job.Get(Node)) is { } node && PreviousNodeState.Desired(node) == NodeState.Draining
            ? StepResult.Done($"{node.Name} is back in its previous state") with
            {
                Nodes = PreviousNodeState.Restore(node, job.Get(Before)),
            }
            : StepResult.Done("nothing to roll back");

    private static StepResult NodeRemoved(Job job) =>
        new(StepOutcome.Fail, $"node {job.Get(Node)} no longer belongs to the cluster");
}
