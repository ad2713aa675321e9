using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Planning;

/// <summary>
/// Finds existing data on nodes, so that an instance that is placed again returns to its data (invariant 11). A node's report
/// takes precedence. For a node that has not reported, the cluster's record is used.
/// </summary>
internal sealed class ExistingHomes(PlanInput input, NodePool pool)
{
    /// <summary>Part of the placement reason. The CLI searches for this text.</summary>
    public const string DataOnNodeText = "its data is on node";

    private readonly ILookup<InstanceId, NodeSlot> _all = pool
        .All.SelectMany(slot =>
            (input.View.Find(slot.Node.Id)?.Homes.Instances ?? []).Select(instance => (Instance: instance, Slot: slot))
        )
        .ToLookup(home => home.Instance, home => home.Slot);

    private readonly string? _unreportedNode = pool.All.FirstOrDefault(slot => IsAwaited(input, slot.Node))?.Node.Name;

    /// <summary>The node on which an instance continues.</summary>
    /// <param name="Home">The node that has its data and can take it.</param>
    /// <param name="WaitReason">The reason for waiting, if there is no such node.</param>
    /// <param name="NeedsOperator">Whether the wait will not end soon without an operator.</param>
    public readonly record struct Placement(NodeSlot? Home, string? WaitReason, bool NeedsOperator = false)
    {
        /// <summary>The node does not have the data. The instance is data_lost there until another copy is brought in.</summary>
        public bool IsWithoutData { get; init; }
    }

    /// <returns>The default value if no node has data of the instance.</returns>
    public Placement Locate(InstanceId instance, ComponentSpec spec)
    {
        var orphaned = input.Running.OrphanedHomes.GetValueOrDefault(instance);
        var homes = _all[instance].Union(Remembered(instance)).ToList();
        if (orphaned is { Job: > 0 })
        {
            // A job gave the home to that node. Folders on other nodes are older, unless a person has moved the home there.
            var isAtHome = homes.Exists(slot => slot.Node.Id == orphaned.Node);
            homes.RemoveAll(slot => slot.Node.Id != orphaned.Node && (isAtHome || slot.Node.IsUnresponsive));
        }

        if (homes is [var home])
        {
            return Obstacle.Find(home, spec, instance, parallel: null) is { } obstacle
                ? new Placement(
                    null,
                    $"its data is on node {home.Node.Name}, which cannot take it now: {obstacle}{DescribeAlternative(home.Node, instance, orphaned?.Standby is not null)}",
                    !home.IsInTransition
                )
                : new Placement(home, null);
        }

        if (homes.Count == 0 && _unreportedNode is null && orphaned is not null && WithoutHome(orphaned, spec) is { } way)
        {
            return way;
        }

        if (homes.Count > 0)
        {
            return new Placement(
                null,
                $"its data is on each of the nodes {string.Join(", ", homes.Select(slot => slot.Node.Name))}, and only one copy can be used; move homes/{instance} away on the others",
                true
            );
        }

        return new Placement(
            null,
            _unreportedNode is null
                ? null
                : $"node {_unreportedNode} has not yet reported to this leader whether it has the instance's data"
        );
    }

    /// <summary>
    /// The home is gone, but another copy may be newer. The instance must not get the node of its standby, from which it could
    /// not fail over, and a former primary must return to its own node to keep its role.
    /// </summary>
    private Placement? WithoutHome(OrphanedHome orphaned, ComponentSpec spec)
    {
        var keeper = orphaned.Standby is { } id ? pool.Find(id) : null;
        if (keeper is null && (orphaned.From == 0 || pool.Find(orphaned.Node) is null))
        {
            return null;
        }

        var slot = pool
            .All.Where(slot => slot != keeper && (keeper is not null || slot.Node.Id == orphaned.Node))
            .Where(slot => Obstacle.Find(slot, spec, orphaned.Instance, parallel: null) is null)
            .OrderBy(slot => slot.Node.Id != orphaned.Node)
            .FirstOrDefault();
        if (slot is not null)
        {
            return new Placement(slot, null) { IsWithoutData = true };
        }

        var waits = keeper is null
            ? $"its home was on node {input.NameOf(orphaned.Node)}, which cannot take it now"
            : $"its home is gone, and it needs a node other than {keeper.Node.Name} from which to fail over to its standby there";
        return new Placement(null, waits, NeedsOperator: !pool.All.Any(other => other.IsInTransition));
    }

    private static string DescribeAlternative(Node node, InstanceId instance, bool hasStandby)
    {
        if (!node.MayBeAbandoned)
        {
            return $". {node.Condition!.Text}";
        }

        if (node.IsUnresponsive && DiskCopies.Advice(node) is { } advice)
        {
            return $". {advice}";
        }

        var goal = hasStandby ? "go on with its standby" : "begin without it";
        var action = node.IsUnresponsive ? $"run 'pryvd node decommission {node.Name}'" : $"move homes/{instance} away there";
        return $". To {goal}, {action}";
    }

    private IEnumerable<NodeSlot> Remembered(InstanceId instance) =>
        input.Running.OrphanedHomes.TryGetValue(instance, out var orphaned)
        && input.View.Find(orphaned.Node) is not { Homes.IsKnown: true }
        && pool.Find(orphaned.Node) is { } slot
            ? [slot]
            : [];

    /// <summary>
    /// A new leader does not know yet which homes a node has. An unreachable node is not waited for, because that would block all
    /// new instances.
    /// </summary>
    private static bool IsAwaited(PlanInput input, Node node) =>
        input.View.Find(node.Id) is not { Homes.IsKnown: true }
        && FailureDetector.LivenessOf(node.Id, input.View, input.Timing, input.Now) < Liveness.Unreachable;
}
