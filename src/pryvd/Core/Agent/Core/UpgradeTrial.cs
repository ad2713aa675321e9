using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The update of a compose project's instance, from the last version that succeeded until another one does.</summary>
/// <param name="ProvenVersion">The version to which a failure would return.</param>
/// <param name="BeganMs">The cluster time of the first deploy after that version.</param>
/// <param name="ServicesAtRisk">As in <see cref="Upgrades.ServicesAtRisk"/>.</param>
/// <param name="InspectionIndex">The log index at which the leader has asked whether data was touched, or 0.</param>
public sealed record UpgradeTrial(long ProvenVersion, long BeganMs, IReadOnlyList<string> ServicesAtRisk, long InspectionIndex)
{
    /// <inheritdoc cref="Upgrades.NeedsRestorePoint"/>
    public bool NeedsRestorePoint { get; init; }

    /// <summary>Whether a failure could still return the data, which an error page of another service would prevent.</summary>
    public bool HoldsRoutes { get; init; }

    /// <summary>Returns null if the instance has no version on trial.</summary>
    public static UpgradeTrial? Find(ClusterState state, Assignment assignment)
    {
        if (
            state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { Update.IsTrial: true } component
            || state.Cluster?.ClusterVersion < FeatureVersions.InspectedUpgrades
            || !Upgrades.IsComposeProject(state, component.Spec.ProjectName)
            || state.Running.Versions.LastThatRan(component) is not { } proven
            || assignment.SpecVersion <= proven.Version
        )
        {
            return null;
        }

        var isInspected = component.Update is { Failure: FailureStage.Inspecting, IsPaused: false };
        return new UpgradeTrial(
            proven.Version,
            state.Running.Versions.ForComponent(component.Name).First(item => item.Version > proven.Version).TimeMs,
            [.. Upgrades.ServicesAtRisk(proven.Spec, assignment.Spec)],
            isInspected ? component.Changed.Value : 0
        )
        {
            NeedsRestorePoint = Upgrades.NeedsRestorePoint(component, assignment, proven.Spec),
            HoldsRoutes =
                component.Update is { Failure: not FailureStage.Kept, IsPaused: false }
                && Upgrades.NeedsInspection(state, component, proven.Spec)
                && Upgrades.FindReturnObstacle(proven.Spec, assignment.Spec) is null,
        };
    }

    public bool Equals(UpgradeTrial? other) =>
        (ProvenVersion, BeganMs, InspectionIndex) == (other?.ProvenVersion, other?.BeganMs, other?.InspectionIndex)
        && (NeedsRestorePoint, HoldsRoutes) == (other!.NeedsRestorePoint, other.HoldsRoutes)
        && ServicesAtRisk.SequenceEqual(other.ServicesAtRisk);

    public override int GetHashCode() => HashCode.Combine(ProvenVersion, InspectionIndex);
}
