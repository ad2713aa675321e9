using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records in a home's marker which version has run with the data. The marker travels with every copy, so after a restore it
/// shows whether the data still needs the 'release' hook.
/// </summary>
internal static class ReleaseStamp
{
    /// <summary>Whether the data has already been used by the version that the hook would prepare it for.</summary>
    public static bool IsCurrent(AgentPaths paths, Assignment hook) =>
        hook.Spec.KeepsData && HomeMarker.TryRead(paths.Home(hook.Instance))?.Released == StampOf(hook);

    /// <summary>Called when the process that has the hook starts, which it does only after the hook has succeeded.</summary>
    /// <exception cref="IOException">The marker could not be written.</exception>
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
