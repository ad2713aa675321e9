using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// Drains a node: it gets no new instances, and those that can run elsewhere are moved. The planner moves them, and the job only
/// waits.
/// </summary>
public static class DrainJob
{
    private const string Name = "drain";
    private const string Node = "node";
    private const string Before = "before";
    private const string AcceptsLoss = "accept_loss";

    public static readonly JobKind Kind = new(Name, [new("drain", Drain, Restore), new("leave", Leave)]);

    public static Job Of(Node node, bool acceptsLoss = false) => new Job
    {
        Kind = Name,
        Subjects = [$"node/{node.Name}"],
        Values = ImmutableSortedDictionary<string, string>.Empty.Add(Node, node.Name),
        Step = Kind.Steps[0].Name,
    }.With(AcceptsLoss, acceptsLoss ? "yes" : "");

    /// <summary>
    /// Returns the instances on the node that can run elsewhere, and the primaries that a replica can take over from.
    /// </summary>
    internal static IReadOnlyList<string> Leaving(ClusterState state, Node node) =>
        [.. state.Running.Assignments.On(node.Id).Where(held => (held.Spec.MayRunElsewhere && !IsAtRest(state, held)) || DrainMoves.Follows(held) || Yielding.IsUnderWay(state, held)).Select(held => held.Instance.ToString())];

    /// <summary>
    /// An instance that is stopped or has finished its single run stays on the node. It is moved if it has to run again.
    /// </summary>
    private static bool IsAtRest(ClusterState state, Assignment held)
    {
        var status = state.Running.StatusOf(held);
        return state.Running.Components.GetValueOrDefault(held.Instance.Component) is { Deleting: false } component && (component.Stopped
            ? !held.Wanted && status is null or { State: InstanceState.Stopped }
            : component.Spec.Schedule is null && held.RunVersion == component.RunVersion && RunOnce.IsDone(held, status));
    }

    private static StepResult Drain(Job job, StepInput input) => input.State.Nodes.FindLiving(job[Node]) is { } node
        ? StepResult.Done() with { Job = job.With(Before, NodeBefore.Of(node)), Nodes = [new NodeWish(node.Name, NodeActions.Drain)] }
        : Gone(job);

    private static StepResult Leave(Job job, StepInput input)
    {
        if (input.State.Nodes.FindLiving(job[Node]) is not { } node)
        {
            return Gone(job);
        }

        var leaving = Leaving(input.State, node);
        if (leaving.Count == 0 && job[AcceptsLoss].Length == 0 && AwaitedStandby(input, node) is { } held)
        {
            return NodeBefore.Wanted(node) == NodeState.Draining
                ? StepResult.Wait(WaitForStandby(job, input, held))
                : new StepResult(StepTurn.Fail, $"the drain of {node.Name} was ended while the standby of {held.Instance} was still there");
        }

        if (leaving.Count == 0)
        {
            return StepResult.Done($"{node.Name} is drained; 'pryvd node restore {node.Name}' returns it to service");
        }

        return NodeBefore.Wanted(node) == NodeState.Draining
            ? StepResult.Wait($"waiting until {JobText.Names(leaving)} {(leaving.Count == 1 ? "has" : "have")} left; 'pryvd component explain {leaving[0]}' shows the reason for the wait")
            : new StepResult(StepTurn.Fail, $"{node.Name} is {NodeBefore.Wanted(node).Word()} now: the drain was cancelled while {JobText.Names(leaving)} {(leaving.Count == 1 ? "was" : "were")} still there");
    }

    /// <summary>An instance that still depends on its standby on the node. One that no other node could take is not waited for.</summary>
    private static Assignment? AwaitedStandby(StepInput input, Node node)
    {
        if (node.IsSilent)
        {
            return null;
        }

        var all = input.State.Running.Assignments.All;
        return all.FirstOrDefault(held => held.History.FormerStandby == node.Id)
            ?? all.Where(held => held.Standby == node.Id)
                .FirstOrDefault(held => CopyPolicy.IsHomeUnavailable(input.State, held) || input.DestinationOf(held, null).Node is not null);
    }

    private static string WaitForStandby(Job job, StepInput input, Assignment held)
    {
        if (CopyPolicy.IsHomeUnavailable(input.State, held))
        {
            return $"{job[Node]} has the newest copy of {held.Instance}, whose home is unavailable; "
                + $"waits until the home is back or 'pryvd component failover {held.Instance}' has run";
        }

        return $"waits until another node has a complete standby of {held.Instance}; "
            + $"'pryvd component show {held.Instance.Component}' shows its progress";
    }

    private static StepResult Restore(Job job, StepInput input) => input.State.Nodes.FindLiving(job[Node]) is { } node && NodeBefore.Wanted(node) == NodeState.Draining
        ? StepResult.Done($"{node.Name} is back in its previous state") with { Nodes = NodeBefore.Restore(node, job[Before]) }
        : StepResult.Done("nothing to roll back");

    private static StepResult Gone(Job job) => new(StepTurn.Fail, $"node {job[Node]} no longer belongs to the cluster");
}
