using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records which component version has run on an instance's data. The record is stored in the data folder, so it is copied with
/// the data. After a restore, it shows whether the 'release' hook must run again.
/// </summary>
internal static class ReleaseStamp
{
    /// <summary>
    /// Whether the hook's version has already run on the instance's current data. If so, the 'release' hook can be skipped.
    /// </summary>
    public static bool IsCurrent(AgentPaths paths, Assignment hook) =>
        hook.Spec.KeepsData && HomeMarker.TryRead(paths.Home(hook.Instance))?.Released == StampOf(hook);

    /// <summary>
    /// Records in the data folder's metadata file that the 'release' hook has succeeded for this version. Called when the program
    /// that defines the hook starts, which happens only after the hook has succeeded.
    /// </summary>
    /// <exception cref="IOException">The data folder's marker file could not be written.</exception>
    public static void Write(AgentPaths paths, Assignment owner)
    {
        var home = paths.Home(owner.Instance);
        if (owner.Spec.KeepsData && HomeMarker.TryRead(home) is { } marker && marker.Released != StampOf(owner))
        {
            (marker with { Released = StampOf(owner) }).Write(home);
        }
    }

    private static string StampOf(Assignment assignment) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{assignment.Instance.Component}:{(assignment.Parent ?? assignment).RunVersion}"
        );
}
