using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Planning;

internal static class NodeEligibility
{
    /// <summary>
    /// Returns the reason why a node cannot accept instances, or null if the node is eligible. Nodes with the same problem get
    /// identical text.
    /// </summary>
    public static string? FindObstacle(Node node, PlanInput input)
    {
        if (node.State != NodeState.Ready)
        {
            return $"it is {node.State.Word()}";
        }

        if (node.Cordoned)
        {
            return "it is cordoned";
        }

        if (node.Role == NodeRole.Witness)
        {
            return "a witness runs no projects";
        }

        if (!node.Has(Duty.Worker))
        {
            return "the node does not have the worker duty";
        }

        if (MachineFaults.CannotStoreData(node))
        {
            return "its disk takes no writes";
        }

        if (input.View.Find(node.Id) is not { } view)
        {
            return "the node has not reported to this leader yet";
        }

        if (FailureDetector.LivenessOf(node.Id, input.View, input.Timing, input.Now) != Liveness.Alive)
        {
            return "the node has not reported for too long";
        }

        return view switch
        {
            { MachineEnds: true } => "its machine is shutting down",
            { Stopping: true } => "the node's daemon is being stopped",
            { Score: <= 0 } => "the node reports that it cannot accept more projects",
            _ => null,
        };
    }
}
