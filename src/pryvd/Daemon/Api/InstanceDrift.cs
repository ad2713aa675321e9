using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>
/// Describes how an instance differs from its component's desired state. The CLI and the dashboard wait until the description is
/// empty.
/// </summary>
internal static class InstanceDrift
{
    /// <summary>The description of an instance that is not assigned to a node.</summary>
    public const string NoNode = "has no node yet";

    private const string AwaitsRemoval = "is waiting to be removed";

    /// <param name="shown">The instance as the API shows it.</param>
    /// <returns>
    /// An empty string if the instance is in its desired state. An instance that should stop counts as in that state once it has
    /// stopped, or if its state is unknown.
    /// </returns>
    public static string Describe(ClusterState state, Assignment assignment, Pryv.V1.Instance shown)
    {
        if (state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { } component)
        {
            return "";
        }

        if (component.Deleting)
        {
            // When a service goes back to one node, the change is complete only after its copies on other nodes are gone.
            var isSurplusCopy = state.Running.Components.GetValueOrDefault(component.Spec.ProjectName) is { Deleting: false };
            return isSurplusCopy && shown.State != ComponentMessages.Unknown ? AwaitsRemoval : "";
        }

        if (component.Stopped)
        {
            if (shown.State == ComponentMessages.Unknown || shown.State == InstanceState.DataLost.Word())
            {
                return "";
            }

            if (shown.State != InstanceState.Stopped.Word())
            {
                return $"should be stopped, but is {shown.State} on {shown.Node}";
            }

            // The instance does not count as stopped yet. The leader has not yet told its node to stop it, so the node may be
            // starting it right now.
            return assignment.Wanted ? $"should be stopped, but may still be starting on {shown.Node}" : "";
        }

        var isScheduled = shown.State == ComponentMessages.Scheduled;
        if (!component.Spec.Has(assignment.Instance))
        {
            return AwaitsRemoval;
        }

        // A scheduled instance that is currently running does not count as outdated, because it switches to the new version at
        // its next start.
        if (shown.NextRunMs > 0 && !isScheduled)
        {
            return "";
        }

        if (!assignment.Wanted && !isScheduled)
        {
            return "is stopped";
        }

        if (assignment.SpecVersion < component.Version)
        {
            return $"still has version {assignment.SpecVersion}";
        }

        return isScheduled ? "" : DescribeRun(shown);
    }

    private static string DescribeRun(Pryv.V1.Instance shown)
    {
        var isHealthy = !shown.Outdated && (shown.State == ComponentMessages.Done || shown.State == InstanceState.Healthy.Word());
        if (!isHealthy)
        {
            return $"is {shown.State} on {shown.Node}{(shown.Detail.Length > 0 ? $" ({shown.Detail})" : "")}";
        }

        var isBehind =
            ComponentEnumNames.TryParse<StatusReason>(shown.Note, out var reason)
            && reason
                is StatusReason.ChecksAwaited
                    or StatusReason.FilesAwaited
                    or StatusReason.FormerFile
                    or StatusReason.TemplateRefused;
        return isBehind ? $"runs on {shown.Node}, but {shown.Detail}" : "";
    }
}
