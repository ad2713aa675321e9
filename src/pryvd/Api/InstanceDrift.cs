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

    /// <param name="shown">The instance as the API shows it.</param>
    /// <returns>Empty if the instance is in its desired state. An instance that should stop differs until it has stopped, unless
    /// its state is unknown.</returns>
    public static string Describe(ClusterState state, Assignment assignment, Pryv.V1.Instance shown)
    {
        if (state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { Deleting: false } component)
        {
            return "";
        }

        if (component.Stopped)
        {
            // While its order still says that it runs, its node may be starting it.
            return shown.State == ComponentMessages.Unknown || shown.State == InstanceState.DataLost.Word() ? ""
                : shown.State != InstanceState.Stopped.Word() ? $"is to stop, and is {shown.State} on {shown.Node}"
                : assignment.Wanted ? $"is to stop, and may be starting on {shown.Node}"
                : "";
        }

        var isScheduled = shown.State == ComponentMessages.Scheduled;
        return !component.Spec.Has(assignment.Instance) ? "is to be removed"
            // It has the new version from its next run on.
            : shown.NextRunMs > 0 && !isScheduled ? ""
            : !assignment.Wanted && !isScheduled ? "is stopped"
            : assignment.SpecVersion < component.Version ? $"still has version {assignment.SpecVersion}"
            : isScheduled ? ""
            : DescribeRun(shown);
    }

    private static string DescribeRun(Pryv.V1.Instance shown)
    {
        var isHealthy = !shown.Outdated && (shown.State == ComponentMessages.Done || shown.State == InstanceState.Healthy.Word());
        return !isHealthy ? $"is {shown.State} on {shown.Node}{(shown.Detail.Length > 0 ? $" ({shown.Detail})" : "")}"
            : ComponentEnumNames.TryParse<StatusReason>(shown.Note, out var note)
            && note
                is StatusReason.ChecksAwaited
                    or StatusReason.FilesAwaited
                    or StatusReason.FormerFile
                    or StatusReason.TemplateRefused
                ? $"runs on {shown.Node}, but {shown.Detail}"
            : "";
    }
}
