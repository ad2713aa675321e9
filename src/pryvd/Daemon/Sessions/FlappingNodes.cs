using System.Runtime.CompilerServices;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Planning;
using Pryvd.Store;

namespace Pryvd.Sessions;

/// <summary>Lists the nodes that keep failing. A node's history is on disk, so it is read once for each version of the node.</summary>
internal static class FlappingNodes
{
    private static readonly ConditionalWeakTable<Node, StrongBox<FailureSeries?>> Series = [];

    public static IEnumerable<(Node Node, FailureSeries Failures)> List(ReadView view, long nowMs) =>
        from node in view.State.Nodes.Active
        where node.Transitions >= 2 * Flapping.MinFailures
        let failures = Series.GetValue(node, _ => new(Flapping.Find(view.State, view.NodeHistory(node.Id)))).Value
        where failures?.IsOver(nowMs) == false
        select (node, failures);

    /// <summary>Returns the input with these nodes cordoned, so that no running instance is moved to them.</summary>
    public static PlanInput Cordon(ClusterSession session, PlanInput input)
    {
        var nodes = input.State.Nodes;
        foreach (var (flapping, _) in List(session.Store.Read(), session.Time.NowMs))
        {
            nodes = nodes.Find(flapping.Id) is { } node ? nodes.Put(node with { Cordoned = true }) : nodes;
        }

        return input with
        {
            State = input.State with { Nodes = nodes },
        };
    }
}
