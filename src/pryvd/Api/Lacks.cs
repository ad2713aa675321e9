using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Api;

/// <summary>What an instance lacks to be as its component asks for. The command line and the dashboard wait for that to be nothing.</summary>
internal static class Lacks
{
    /// <summary>Of one that is nowhere.</summary>
    public const string Node = "has no node yet";

    /// <param name="state">The cluster.</param>
    /// <param name="held">The instance.</param>
    /// <param name="shown">The same as the API shows it.</param>
    /// <returns>Empty for nothing. What is to stop lacks its end, as far as its node can say.</returns>
    public static string Of(ClusterState state, Assignment held, Pryv.V1.Instance shown)
    {
        if (state.Running.Components.GetValueOrDefault(held.Instance.Component) is not { Deleting: false } component)
        {
            return "";
        }

        if (component.Stopped)
        {
            // While its order still says that it runs, its node may be starting it.
            return shown.State == ComponentMessages.Unknown || shown.State == InstanceState.DataLost.Word() ? ""
                : shown.State != InstanceState.Stopped.Word() ? $"is to stop, and is {shown.State} on {shown.Node}"
                : held.Wanted ? $"is to stop, and may be starting on {shown.Node}"
                : "";
        }

        var isScheduled = shown.State == ComponentMessages.Scheduled;
        return !component.Spec.Has(held.Instance) ? "is to be removed"
            // It has the new version from its next run on.
            : shown.NextRunMs > 0 && !isScheduled ? ""
            : !held.Wanted && !isScheduled ? "is stopped"
            : held.SpecVersion < component.Version ? $"still has version {held.SpecVersion}"
            : isScheduled ? ""
            : OfRun(shown);
    }

    private static string OfRun(Pryv.V1.Instance shown)
    {
        var isWell = !shown.Outdated && (shown.State == ComponentMessages.Done || shown.State == InstanceState.Healthy.Word());
        return !isWell ? $"is {shown.State} on {shown.Node}{(shown.Detail.Length > 0 ? $" ({shown.Detail})" : "")}"
            : ComponentWords.TryParse<StatusNote>(shown.Note, out var note) && note is StatusNote.ChecksAwaited or StatusNote.FilesAwaited or StatusNote.FormerFile or StatusNote.TemplateRefused ? $"runs on {shown.Node}, but {shown.Detail}"
            : "";
    }
}
