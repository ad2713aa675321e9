using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>How long a node keeps an unpacked version that none of its instances needs.</summary>
public enum VersionRetention
{
    None,

    /// <summary>The version is retained briefly, in case an instance moves to this node or an operator rolls back.</summary>
    Short,

    /// <summary>
    /// Keep the version until the update has finished and all instances are healthy, in case it is rolled back automatically.
    /// </summary>
    UntilSettled,
}

/// <summary>
/// Decides how long unused versions stay unpacked. A rollback to a version that is still unpacked is as fast as a restart.
/// </summary>
public static class VersionRetentionPolicy
{
    /// <summary>Returns the retention of one version of a component.</summary>
    /// <param name="name">Name of the component.</param>
    /// <param name="content">Identifies the content of the component version; see <see cref="VersionKey.Content"/>.</param>
    public static VersionRetention RetentionOf(ComponentTables running, string name, string content)
    {
        if (running.Components.GetValueOrDefault(name) is not { Deleting: false } component)
        {
            return VersionRetention.None;
        }

        var isPrevious = running.Versions.DefaultRollbackTarget(component) is { } previous && IsContentOf(previous.Spec, content);
        if (isPrevious && !IsSettled(running, component))
        {
            return VersionRetention.UntilSettled;
        }

        return isPrevious || running.Assignments.ForComponent(name).Any(assignment => IsContentOf(assignment.Spec, content))
            ? VersionRetention.Short
            : VersionRetention.None;
    }

    private static bool IsContentOf(ComponentSpec spec, string content) =>
        spec.ProcessSpecs.Any(program => VersionKey.ContentOf(program) == content);

    /// <summary>Whether the update has finished and all instances that should run are healthy on the current version.</summary>
    private static bool IsSettled(ComponentTables running, Component component) =>
        component.Update is { Stage: UpdateStage.None, IsPaused: false }
        && running
            .Assignments.ForComponent(component.Name)
            .Where(assignment => assignment.Wanted)
            .All(assignment =>
                assignment.RunVersion == component.RunVersion
                && running.StatusOf(assignment) is var status
                && (status is { State: InstanceState.Healthy } || RunOnce.IsDone(assignment, status))
            );
}
