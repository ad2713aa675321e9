using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>
/// Finds existing instance data on nodes, so that an instance is placed on the node that stores its data. Each node's own report
/// is used. For a node that has not reported, the cluster state is used instead.
/// </summary>
internal sealed class ExistingHomes(PlanInput input, NodePool pool)
{
    private readonly ILookup<InstanceId, NodeSlot> _all = pool
        .All.SelectMany(slot =>
            (input.View.Find(slot.Node.Id)?.Homes.Instances ?? []).Select(instance => (Instance: instance, Slot: slot))
        )
        .ToLookup(home => home.Instance, home => home.Slot);

    private readonly string? _unreportedNode = pool.All.FirstOrDefault(slot => IsAwaited(input, slot.Node))?.Node.Name;

    /// <summary>Where an instance's existing data was found, or why the instance must wait.</summary>
    /// <param name="Home">The node that stores the data and can accept the instance.</param>
    /// <param name="WaitReason">The reason why the instance must wait, if no node with its data can accept it.</param>
    /// <param name="NeedsOperator">Whether the instance stays unplaced until an operator acts.</param>
    public readonly record struct Placement(NodeSlot? Home, string? WaitReason, bool NeedsOperator = false)
    {
        /// <summary>
        /// Whether the chosen node lacks the instance's data. The instance then stays in the data_lost state until its data is
        /// restored.
        /// </summary>
        public bool IsWithoutData { get; init; }
    }

    /// <returns>An empty placement if no node has the instance's data.</returns>
    public Placement Locate(InstanceId instance, ComponentSpec spec)
    {
        var orphaned = input.Running.OrphanedHomes.GetValueOrDefault(instance);
        var homes = _all[instance].Union(Remembered(instance)).ToList();
        if (orphaned is { Job: > 0 })
        {
            // If several nodes have data for the instance, prefer the node that it was last moved to. The other copies are older,
            // unless an operator moved the data by hand.
            var isAtHome = homes.Exists(slot => slot.Node.Id == orphaned.Node);
            homes.RemoveAll(slot => slot.Node.Id != orphaned.Node && (isAtHome || slot.Node.IsUnresponsive));
        }

        if (homes is [var home])
        {
            return Obstacle.Find(home, spec, instance, parallel: null) is { } obstacle
                ? new Placement(
                    null,
                    $"its data is on node {home.Node.Name}, which cannot accept the project now: "
                        + $"{obstacle}{DescribeAlternative(home.Node, instance, orphaned?.Standby is not null)}",
                    !home.IsInTransition
                )
                : new Placement(home, null);
        }

        if (homes.Count == 0 && _unreportedNode is null && orphaned is not null && WithoutHome(orphaned, spec) is { } fallback)
        {
            return fallback;
        }

        if (homes.Count > 0)
        {
            return new Placement(
                null,
                $"several nodes have data of the project ({string.Join(", ", homes.Select(slot => slot.Node.Name))}), "
                    + $"but only one copy can be used. Move homes/{instance} away on the other nodes",
                true
            );
        }

        return new Placement(
            null,
            _unreportedNode is null
                ? null
                : $"node {_unreportedNode} has not yet reported to this leader whether it has the project's data"
        );
    }

    /// <summary>
    /// Chooses a node for an instance that lost its data but may have a standby copy or a replica. Never chooses the node with
    /// the standby copy, because a failover must start from another node. A former primary stays primary only if it returns to
    /// its previous node.
    /// </summary>
    private Placement? WithoutHome(OrphanedHome orphaned, ComponentSpec spec)
    {
        var standbyNode = orphaned.Standby is { } id ? pool.Find(id) : null;
        if (standbyNode is null && (orphaned.From == 0 || pool.Find(orphaned.Node) is null))
        {
            return null;
        }

        var slot = pool
            .All.Where(slot => slot != standbyNode && (standbyNode is not null || slot.Node.Id == orphaned.Node))
            .Where(slot => Obstacle.Find(slot, spec, orphaned.Instance, parallel: null) is null)
            .OrderBy(slot => slot.Node.Id != orphaned.Node)
            .FirstOrDefault();
        if (slot is not null)
        {
            return new Placement(slot, null) { IsWithoutData = true };
        }

        var waits = standbyNode is null
            ? $"the project's data folder was on node {input.NameOf(orphaned.Node)}, which cannot run it now"
            : "the node with the project's data no longer exists. It must be assigned to another node before "
                + $"it can fail over to its standby on {standbyNode.Node.Name}";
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

        var goal = hasStandby ? "fail over to its standby" : "start with an empty data folder";
        var action = node.IsUnresponsive
            ? $"run 'pryvd node decommission {node.Name}'"
            : $"move homes/{instance} away on that node";
        return $". To {goal}, {action}";
    }

    private IEnumerable<NodeSlot> Remembered(InstanceId instance) =>
        input.Running.OrphanedHomes.TryGetValue(instance, out var orphaned)
        && input.View.Find(orphaned.Node) is not { Homes.IsKnown: true }
        && pool.Find(orphaned.Node) is { } slot
            ? [slot]
            : [];

    /// <summary>
    /// Whether placing instances must wait for this node to tell a newly elected leader which data folders it has. Unreachable
    /// nodes are skipped, or they would block all new instances.
    /// </summary>
    private static bool IsAwaited(PlanInput input, Node node) =>
        input.View.Find(node.Id) is not { Homes.IsKnown: true }
        && FailureDetector.LivenessOf(node.Id, input.View, input.Timing, input.Now) < Liveness.Unreachable;
}
