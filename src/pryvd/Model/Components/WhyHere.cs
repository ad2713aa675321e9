namespace Pryvd.Model.Components;

/// <summary>
/// Explains an instance's placement from the current state. The reason stored with the last decision may be outdated.
/// </summary>
public static class WhyHere
{
    public static string Of(ClusterState state, Assignment held)
    {
        if (state.Running.Components.GetValueOrDefault(held.Instance.Component) is { Stopped: true } component)
        {
            return $"component {component.Name} is stopped";
        }

        // The decision is still being carried out: the instance is being placed or removed. A scheduled instance stays placed
        // between its runs.
        if ((!held.Wanted && held.Spec.Schedule is null) || state.Running.StatusOf(held) is null)
        {
            return held.Reason;
        }

        var (node, move) = (state.Nodes.Find(held.Node)?.Name ?? held.Node.Value, state.Jobs.GetValueOrDefault(held.HomeJob));
        return held.Spec.KeepsData
            ? $"node {node} is its home{(held.HomeMade ? " and has its data" : "")}{(move is null ? "" : $"; job {move.Id} moved it here ({move.Cause})")}"
            : $"it was placed on node {node}, and stays there until that node is drained, dies or leaves";
    }
}
