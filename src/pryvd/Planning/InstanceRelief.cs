using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Planning;

/// <summary>
/// Chooses the instance to move off a node that is low on resources, and its destination (S3). The thresholds are those of
/// <see cref="UserRelief"/>.
/// </summary>
internal static class InstanceRelief
{
    /// <summary>Maximum number of a node's instances for which a destination is searched.</summary>
    private const int Tried = 10;

    /// <summary>Returns the nodes that are low on resources, the worst first.</summary>
    public static IReadOnlyList<Node> Short(PlanInput input) =>
        [.. input.State.Nodes.Living.Where(node => node.State == NodeState.Ready && ScoreOf(input, node) <= UserRelief.Short && Leaving(input, node).Any())
            .OrderBy(node => ScoreOf(input, node)).ThenBy(node => node.Name, StringComparer.Ordinal)];

    /// <param name="node">A node returned by <see cref="Short"/>.</param>
    public static InstanceMove Of(PlanInput input, Node node)
    {
        var (good, why) = (OnlyGood(input), string.Create(CultureInfo.InvariantCulture, $"node {node.Name} is short of resources: its score is {ScoreOf(input, node)} of 100"));
        InstanceMove? stuck = null;
        foreach (var held in Leaving(input, node).Take(Tried))
        {
            var destination = Destinations.Of(good, held, null);
            if (destination.Node is { } to)
            {
                return new InstanceMove(held.Instance, node, to, string.Create(CultureInfo.InvariantCulture, $"{why}; node {to.Name} has {ScoreOf(input, to)}"));
            }

            stuck ??= new InstanceMove(held.Instance, node, null, string.Create(CultureInfo.InvariantCulture, $"{why}; no node with {UserRelief.Good} or more can take it"));
        }

        return stuck!;
    }

    /// <summary>
    /// Returns the movable instances, least disruptive first: those without data, then those with low priority. An instance that
    /// has been moved before, or failed to move, stays, to prevent oscillation.
    /// </summary>
    private static IEnumerable<Assignment> Leaving(PlanInput input, Node node)
    {
        var touched = input.State.Jobs.Values.Where(job => job.IsOpen || job.Kind == MoveJob.Kind.Name).SelectMany(job => job.Subjects).ToHashSet(StringComparer.Ordinal);
        return input.Running.Assignments.On(node.Id).Where(held => MayLeave(input, held) && !touched.Contains(JobRules.SubjectOf(held.Instance)))
            .OrderBy(held => held.Spec.KeepsData).ThenBy(held => held.Spec.Priority).ThenBy(held => held.Instance);
    }

    private static bool MayLeave(PlanInput input, Assignment held) =>
        (held.Spec.MayRunElsewhere || DrainMoves.Follows(held)) && !RunOnce.IsOf(held.Spec)
        && input.Running.Components.GetValueOrDefault(held.Instance.Component) is { Stopped: false, Deleting: false } component && held.SpecVersion == component.Version
        && input.Running.IsServing(held);

    /// <summary>Returns the input with every node cordoned whose score is not good enough.</summary>
    private static PlanInput OnlyGood(PlanInput input) => input with
    {
        State = input.State with
        {
            Nodes = input.State.Nodes.Living.Where(node => !(ScoreOf(input, node) >= UserRelief.Good)).ToList()
                .Aggregate(input.State.Nodes, (nodes, node) => nodes.Put(node with { Cordoned = true })),
        },
    };

    private static int? ScoreOf(PlanInput input, Node node) => input.View.Find(node.Id)?.Score;
}

/// <param name="To">Null if no node can take the instance.</param>
internal sealed record InstanceMove(InstanceId Instance, Node From, Node? To, string Reason);
