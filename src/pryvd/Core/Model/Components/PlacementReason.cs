namespace Pryvd.Model.Components;

/// <summary>
/// Explains an instance's placement from the current state. The reason stored with the last decision may be outdated.
/// </summary>
public static class PlacementReason
{
    public static string Describe(ClusterState state, Assignment assignment)
    {
        if (state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: true } component)
        {
            return $"project {component.Name} is stopped";
        }

        // Return the stored reason while the instance is being placed or removed. An instance that is stopped between scheduled
        // runs is not being removed.
        if ((!assignment.Wanted && assignment.Spec.Schedule is null) || state.Running.StatusOf(assignment) is null)
        {
            return assignment.Reason;
        }

        var (node, move) = (
            state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value,
            state.Jobs.GetValueOrDefault(assignment.HomeJob)
        );
        var data = assignment.HomeMade ? " and has its data" : "";
        var moved = move is null ? "" : $"; job {move.Id} moved it here ({move.Cause})";
        return assignment.Spec.KeepsData
            ? $"node {node} is its home{data}{moved}"
            : $"the project was placed on node {node}, and stays there until that node is drained, dies or leaves the "
                + "cluster";
    }
}
