using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Says in the plan of a compose project what a failure of its update would do.</summary>
internal static class UpgradeNotes
{
    public static IEnumerable<string> For(ClusterState state, ComponentSpec spec)
    {
        if (
            state.Running.Components.GetValueOrDefault(spec.Name) is not { } deployed
            || !Upgrades.IsComposeProject(state, spec.Name)
        )
        {
            yield break;
        }

        var proven = (deployed.Update.IsTrial ? state.Running.Versions.LastThatRan(deployed)?.Spec : null) ?? deployed.Spec;
        if (Upgrades.ChangedServices(deployed.Spec, spec).Any() && Upgrades.NeedsInspection(state, spec, proven))
        {
            yield return $"If {string.Join(" or ", Upgrades.ServicesAtRisk(proven, spec))} has written to a volume or connected to "
                + "a service, a failed update halts instead of rolling back. If the old version can read the new data, set "
                + "'x-pryvd: { update: { rollback: true } }'.";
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
}
