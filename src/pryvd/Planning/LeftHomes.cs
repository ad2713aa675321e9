using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Finds existing data on nodes, so that an instance that is placed again returns to its data (invariant 11). A node's report
/// takes precedence. For a node that has not reported, the cluster's record is used.
/// </summary>
internal sealed class LeftHomes(PlanInput input, NodePool pool)
{
    /// <summary>Part of the placement reason. The CLI searches for this text.</summary>
    public const string Found = "its data is on node";

    private readonly ILookup<InstanceId, NodeSlot> _all = pool.All
        .SelectMany(slot => (input.View.Find(slot.Node.Id)?.Homes.Instances ?? []).Select(instance => (Instance: instance, Slot: slot)))
        .ToLookup(home => home.Instance, home => home.Slot);

    private readonly string? _untold = pool.All.FirstOrDefault(slot => IsAwaited(input, slot.Node))?.Node.Name;

    /// <summary>The node on which an instance continues.</summary>
    /// <param name="Home">The node that has its data and can take it.</param>
    /// <param name="Waits">The reason for waiting, if there is no such node.</param>
    /// <param name="NeedsPerson">Whether the wait will not end soon without an operator.</param>
    public readonly record struct Way(NodeSlot? Home, string? Waits, bool NeedsPerson = false)
    {
        /// <summary>The node does not have the data. The instance is data_lost there until another copy is brought in.</summary>
        public bool IsWithoutData { get; init; }
    }

    /// <returns>The default value if no node has data of the instance.</returns>
    public Way Of(InstanceId instance, ComponentSpec spec)
    {
        var left = input.Running.LeftHomes.GetValueOrDefault(instance);
        var homes = _all[instance].Union(Remembered(instance)).ToList();
        if (left is { Job: > 0 })
        {
            // A job gave the home to that node. Folders on other nodes are older, unless a person has moved the home there.
            var isAtHome = homes.Exists(slot => slot.Node.Id == left.Node);
            homes.RemoveAll(slot => slot.Node.Id != left.Node && (isAtHome || slot.Node.IsSilent));
        }

        if (homes is [var home])
        {
            return Obstacle.Of(home, spec, instance, parallel: null) is { } obstacle ? new Way(null, $"its data is on node {home.Node.Name}, which cannot take it now: {obstacle}{WithoutIt(home.Node, instance, left?.Standby is not null)}", !home.IsComing) : new Way(home, null);
        }

        if (homes.Count == 0 && _untold is null && left is not null && WithoutHome(left, spec) is { } way)
        {
            return way;
        }

        if (homes.Count > 0)
        {
            return new Way(null, $"its data is on each of the nodes {string.Join(", ", homes.Select(slot => slot.Node.Name))}, and only one copy can be used; move homes/{instance} away on the others", true);
        }

        return new Way(null, _untold is null ? null : $"node {_untold} has not yet reported to this leader whether it has the instance's data");
    }

    /// <summary>
    /// The home is gone, but another copy may be newer. The instance must not get the node of its standby, from which it could
    /// not fail over, and a former primary must return to its own node to keep its role.
    /// </summary>
    private Way? WithoutHome(LeftHome left, ComponentSpec spec)
    {
        var keeper = left.Standby is { } id ? pool.Find(id) : null;
        if (keeper is null && (left.From == 0 || pool.Find(left.Node) is null))
        {
            return null;
        }

        var slot = pool.All
            .Where(slot => slot != keeper && (keeper is not null || slot.Node.Id == left.Node))
            .Where(slot => Obstacle.Of(slot, spec, left.Instance, parallel: null) is null)
            .OrderBy(slot => slot.Node.Id != left.Node)
            .FirstOrDefault();
        if (slot is not null)
        {
            return new Way(slot, null) { IsWithoutData = true };
        }

        var waits = keeper is null
            ? $"its home was on node {input.NameOf(left.Node)}, which cannot take it now"
            : $"its home is gone, and it needs a node other than {keeper.Node.Name} from which to fail over to its standby there";
        return new Way(null, waits, NeedsPerson: !pool.All.Any(other => other.IsComing));
    }

    private static string WithoutIt(Node node, InstanceId instance, bool hasStandby) => !node.MayBeGivenUp ? $". {node.Trouble!.Text}"
        : node.IsSilent && DiskCopies.Advice(node) is { } advice ? $". {advice}"
        : $". To {(hasStandby ? "go on with its standby" : "begin without it")}, {(node.IsSilent ? $"run 'pryvd node decommission {node.Name}'" : $"move homes/{instance} away there")}";

    private IEnumerable<NodeSlot> Remembered(InstanceId instance) =>
        input.Running.LeftHomes.TryGetValue(instance, out var left) && input.View.Find(left.Node) is not { Homes.IsKnown: true } && pool.Find(left.Node) is { } slot ? [slot] : [];

    /// <summary>
    /// A new leader does not know yet which homes a node has. An unreachable node is not waited for, because that would block all
    /// new instances.
    /// </summary>
    private static bool IsAwaited(PlanInput input, Node node) =>
        input.View.Find(node.Id) is not { Homes.IsKnown: true }
        && Judge.LivenessOf(node.Id, input.View, input.Timing, input.Now) < Liveness.Unreachable;
}
