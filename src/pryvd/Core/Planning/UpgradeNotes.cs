using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Says in the plan of a compose project what a failure of its update would do.</summary>
internal static class UpgradeNotes
{
    /// <summary>Whether a failure would return the data, provided that the node can take a restore point.</summary>
    public static bool MayReturn(ClusterState state, ComponentSpec spec) =>
        FindProvenAtRisk(state, spec) is { } proven && FindObstacle(state, proven, spec) is null;

    /// <param name="obstacle">Why the data cannot return, or null.</param>
    public static string DescribeFailure(string project, string? obstacle) =>
        obstacle is null
            ? $"If the update of {project} fails, its code and data return to the moment at which the old version stopped. It "
                + "halts instead if the project has answered a request or made a connection since, or if a Redis has no log."
            : $"If the update of {project} fails after it has touched data, it halts instead of rolling back, because {obstacle}. "
                + "If the old version can read the new data, set 'x-pryvd: { update: { rollback: true } }'.";

    /// <summary>Says nothing about a failure if <see cref="MayReturn"/>, because only the instance's node knows the rest.</summary>
    public static IEnumerable<string> For(ClusterState state, ComponentSpec spec)
    {
        if (
            state.Running.Components.GetValueOrDefault(spec.Name) is not { } deployed
            || !Upgrades.IsComposeProject(state, spec.Name)
        )
        {
            yield break;
        }

        if (FindProvenAtRisk(state, spec) is { } proven && FindObstacle(state, proven, spec) is { } obstacle)
        {
            yield return DescribeFailure(spec.Name, obstacle);
        }

        var overlapping = Upgrades
            .ChangedServices(deployed.Spec, spec)
            .Where(part => part is { StartsFirst: true, Nodes: 1, Count: 1 });
        if (string.Join(", ", overlapping.Select(part => part.Name)) is { Length: > 0 } names)
        {
            yield return $"The old and the new version of {names} run at once, and a failure returns only the code. "
                + "'deploy: { update_config: { order: stop-first } }' prevents that.";
        }
    }

    /// <summary>Returns the spec to which a failure would return, or null if its code may simply start again.</summary>
    private static ComponentSpec? FindProvenAtRisk(ClusterState state, ComponentSpec spec)
    {
        if (state.Running.Components.GetValueOrDefault(spec.Name) is not { } deployed)
        {
            return null;
        }

        var proven = (deployed.Update.IsTrial ? state.Running.Versions.LastThatRan(deployed)?.Spec : null) ?? deployed.Spec;
        return Upgrades.ChangedServices(deployed.Spec, spec).Any() && Upgrades.NeedsInspection(state, spec, proven)
            ? proven
            : null;
    }

    private static string? FindObstacle(ClusterState state, ComponentSpec proven, ComponentSpec spec)
    {
        if (state.Cluster!.ClusterVersion < FeatureVersions.InspectedUpgrades)
        {
            return "not all nodes have been upgraded";
        }

        return state.Running.Components[spec.Name].Update.Failure == FailureStage.Kept
            ? "the previous update has halted"
            : Upgrades.FindReturnObstacle(proven, spec);
    }
}
