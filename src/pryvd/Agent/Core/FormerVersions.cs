using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>How long a node keeps an unpacked version that none of its instances needs.</summary>
public enum VersionStay
{
    None,

    /// <summary>Kept briefly, because an instance that moves here or a manual rollback may need the version.</summary>
    Short,

    /// <summary>Kept until the update has settled, because it may be rolled back automatically.</summary>
    UntilSettled,
}

/// <summary>
/// Decides how long unused versions stay unpacked. A rollback to a version that is still unpacked is as fast as a restart.
/// </summary>
public static class FormerVersions
{
    /// <summary>Returns the retention of one version of a component.</summary>
    /// <param name="name">Name of the component.</param>
    /// <param name="content">The version's <see cref="VersionKey.Content"/>.</param>
    public static VersionStay StayOf(ComponentTables running, string name, string content)
    {
        if (running.Components.GetValueOrDefault(name) is not { Deleting: false } component)
        {
            return VersionStay.None;
        }

        var isBefore = running.Versions.Before(component) is { } before && IsContentOf(before.Spec, content);
        if (isBefore && !IsSettled(running, component))
        {
            return VersionStay.UntilSettled;
        }

        return isBefore || running.Assignments.Of(name).Any(held => IsContentOf(held.Spec, content)) ? VersionStay.Short : VersionStay.None;
    }

    private static bool IsContentOf(ComponentSpec spec, string content) => spec.Programs.Any(program => VersionKey.ContentOf(program) == content);

    /// <summary>Whether the update has finished and all wanted instances are healthy on the current version.</summary>
    private static bool IsSettled(ComponentTables running, Component component) =>
        component.Update is { Stage: UpdateStage.None, IsPaused: false } && running.Assignments.Of(component.Name).Where(held => held.Wanted).All(held =>
            held.RunVersion == component.RunVersion && running.StatusOf(held) is var status && (status is { State: InstanceState.Healthy } || RunOnce.IsDone(held, status)));
}
