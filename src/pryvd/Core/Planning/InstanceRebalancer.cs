using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Chooses an instance to move off a node that is low on resources, and a destination node. Uses the same thresholds as
/// <see cref="UserRebalancePlanner"/>.
/// </summary>
internal static class InstanceRebalancer
{
    /// <summary>Maximum number of instances per node that are considered for a move.</summary>
    private const int MaxCandidates = 10;

    /// <summary>Returns the nodes that are low on resources, the most overloaded node first.</summary>
    public static IReadOnlyList<Node> OverloadedNodes(PlanInput input) =>
        [
            .. input
                .State.Nodes.Active.Where(node =>
                    node.State == NodeState.Ready
                    && input.ScoreOf(node.Id) <= UserRebalancePlanner.LowScore
                    && MovableInstances(input, node).Any()
                )
                .OrderBy(node => input.ScoreOf(node.Id))
                .ThenBy(node => node.Name, StringComparer.Ordinal),
        ];

    /// <param name="node">An overloaded node, as returned by <see cref="OverloadedNodes"/>.</param>
    public static InstanceMove ChooseMove(PlanInput input, Node node)
    {
        var (good, reason) = (
            WithOnlyGoodNodes(input),
            string.Create(
                CultureInfo.InvariantCulture,
                $"node {node.Name} is short of resources: its score is {input.ScoreOf(node.Id)} of 100"
            )
        );
        InstanceMove? stuck = null;
        foreach (var assignment in MovableInstances(input, node).Take(MaxCandidates))
        {
            var destination = Destinations.Choose(good, assignment, null);
            if (destination.Node is { } to)
            {
                return new InstanceMove(
                    assignment.Instance,
                    node,
                    to,
                    string.Create(CultureInfo.InvariantCulture, $"{reason}; node {to.Name} has a score of {input.ScoreOf(to.Id)}")
                );
            }

            stuck ??= new InstanceMove(
                assignment.Instance,
                node,
                null,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{reason}; no node with a score of {UserRebalancePlanner.GoodScore} or more can take the project"
                )
            );
        }

        return stuck!;
    }

    /// <summary>
    /// Returns the movable instances, least disruptive first: instances without data, then instances with low priority. Instances
    /// that a job has already tried to move are excluded, so that they do not move back and forth.
    /// </summary>
    private static IEnumerable<Assignment> MovableInstances(PlanInput input, Node node)
    {
        var touched = input
            .State.Jobs.Values.Where(job => job.IsOpen || job.Kind == MoveJob.Kind.Name)
            .SelectMany(job => job.Subjects)
            .ToHashSet(StringComparer.Ordinal);
        return input
            .Running.Assignments.On(node.Id)
            .Where(assignment => MayLeave(input, assignment) && !touched.Contains(JobRules.SubjectOf(assignment.Instance)))
            .OrderBy(assignment => assignment.Spec.KeepsData)
            .ThenBy(assignment => assignment.Spec.Priority)
            .ThenBy(assignment => assignment.Instance);
    }

    private static bool MayLeave(PlanInput input, Assignment assignment) =>
        (assignment.Spec.MayRunElsewhere || DrainMoves.MovesWithData(assignment))
        && !RunOnce.AppliesTo(assignment.Spec)
        && input.Running.Components.GetValueOrDefault(assignment.Instance.Component)
            is { Stopped: false, Deleting: false } component
        && assignment.SpecVersion == component.Version
        && input.Running.IsServing(assignment);

    /// <summary>
    /// Returns a copy of the planner's input in which overloaded nodes are cordoned, so that nothing is moved to them.
    /// </summary>
    private static PlanInput WithOnlyGoodNodes(PlanInput input) =>
        input with
        {
            State = input.State with
            {
                Nodes = input
                    .State.Nodes.Active.Where(node => !(input.ScoreOf(node.Id) >= UserRebalancePlanner.GoodScore))
                    .ToList()
                    .Aggregate(input.State.Nodes, (nodes, node) => nodes.Put(node with { Cordoned = true })),
            },
        };
}

/// <summary>A proposed move of an instance off an overloaded node.</summary>
/// <param name="To">The destination, or null if no node can accept the instance.</param>
internal sealed record InstanceMove(InstanceId Instance, Node From, Node? To, string Reason);
