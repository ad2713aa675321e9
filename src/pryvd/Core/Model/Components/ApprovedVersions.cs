namespace Pryvd.Model.Components;

/// <summary>
/// Keeps a version that is on trial away from the instances that its update has not reached. An earlier version is represented
/// by the component as it would be with that version.
/// </summary>
internal static class ApprovedVersions
{
    /// <summary>Returns the new record of a component, with the version that stays approved during its update.</summary>
    public static Component Keep(ComponentTables running, Component? old, Component item)
    {
        if (old is null || !item.Update.IsTrial)
        {
            return item;
        }

        var isSameUpdate = item.RunVersion == old.RunVersion && item.Spec.Checks.SequenceEqual(old.Spec.Checks);
        if (isSameUpdate || (old.Update.IsTrial && !old.Stopped))
        {
            return item with { Approved = old.Approved, ApprovedRunVersion = old.ApprovedRunVersion };
        }

        return HasWorked(running, old) ? item with { Approved = old.Version, ApprovedRunVersion = old.RunVersion } : item;
    }

    /// <summary>Returns the approved version, or null if that is the current one.</summary>
    public static Component? Find(ComponentTables running, Component component) =>
        component.Approved > 0 && running.Versions.Find(component.Name, component.Approved) is { } approved
            ? At(component, approved.Spec, approved.Version, component.ApprovedRunVersion)
            : null;

    /// <summary>Returns the version that an instance has.</summary>
    public static Component Of(Component component, Assignment assignment) =>
        assignment.SpecVersion == component.Version
            ? component
            : At(component, assignment.Spec, assignment.SpecVersion, assignment.RunVersion);

    /// <summary>Whether the instance has the program and the checks of the component's current version.</summary>
    public static bool IsUpdated(Component component, Assignment assignment) =>
        assignment.RunVersion == component.RunVersion && assignment.Spec.Checks.SequenceEqual(component.Spec.Checks);

    /// <summary>Whether both specs have instances of the same kind, so that one can stand in for the other.</summary>
    public static bool HaveSameShape(ComponentSpec one, ComponentSpec other) =>
        (one.Replicas, one.OnEachNode, one.Schedule is null, RunOnce.AppliesTo(one))
        == (other.Replicas, other.OnEachNode, other.Schedule is null, RunOnce.AppliesTo(other));

    private static bool HasWorked(ComponentTables running, Component component)
    {
        var wanted = running.Assignments.ForComponent(component.Name).Where(assignment => assignment.Wanted).ToList();
        return component is { Stopped: false, Spec.Schedule: null }
            && running.Assignments.ForComponent(component.Name).Any()
            && (
                wanted.Exists(assignment => assignment.RunVersion == component.RunVersion && running.IsServing(assignment))
                || component.Update.Stage == UpdateStage.Returning
                || running.Versions.Find(component.Name, component.Version)?.Outcome == VersionOutcome.Ran
            );
    }

    private static Component At(Component component, ComponentSpec spec, long version, long runVersion) =>
        component with
        {
            Spec = spec,
            SpecJson = "",
            Version = version,
            RunVersion = runVersion,
            Released = runVersion == component.RunVersion ? component.Released : runVersion,
            Update = UpdateState.None,
        };
}
