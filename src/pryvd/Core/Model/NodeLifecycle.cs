using Pryv.Consensus;
using static Pryvd.Model.NodeState;

namespace Pryvd.Model;

/// <summary>
/// The valid state transitions of a node. Every state except <c>decommissioned</c> can return to <c>commissioning</c>, because a
/// node that lost its disk rejoins under its old name. A running node is removed via <c>decommissioning</c>.
/// </summary>
public static class NodeLifecycle
{
    private static readonly Dictionary<NodeState, NodeState[]> Transitions = new()
    {
        [Discovered] = [Commissioning, Decommissioned],
        [Commissioning] = [Ready, Unreachable, Decommissioning, Decommissioned],
        [Ready] = [Commissioning, Draining, Maintenance, Unreachable, Decommissioning],
        [Draining] = [Commissioning, Ready, Maintenance, Unreachable, Decommissioning],
        [Maintenance] = [Commissioning, Ready, Unreachable, Decommissioning],
        [Unreachable] = [Commissioning, Ready, Draining, Maintenance, Dead, Decommissioning, Decommissioned],
        [Dead] = [Commissioning, Ready, Draining, Maintenance, Decommissioning, Decommissioned],
        [Decommissioning] = [Commissioning, Ready, Unreachable, Decommissioned],
        [Decommissioned] = [],
    };

    public static bool Allows(NodeState from, NodeState to) => Array.IndexOf(Transitions[from], to) >= 0;

    public static IReadOnlyList<NodeState> NextStates(NodeState from) => Transitions[from];
}

/// <summary>One state transition of a node, including who triggered it and why.</summary>
/// <param name="Number">Sequence number among the node's transitions, starting at 1.</param>
/// <param name="From">The node's state before the transition, or null for its first transition.</param>
public sealed record NodeTransition(
    NodeId Node,
    long Number,
    NodeState? From,
    NodeState To,
    string Cause,
    Actor Actor,
    long TimeMs,
    LogIndex Index
);
