using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>Chooses the version of an instance that is added, replaced or moved. Only its update gives it one that is on trial.</summary>
internal static class VersionChoice
{
    /// <summary>Returns the item with the chosen version as its component, or null if the instance must wait for its update.</summary>
    public static ClassifiedInstance? For(PlanBuilder builder, ClassifiedInstance item)
    {
        if (Preferred(builder.Input, item) is not { } preferred)
        {
            return null;
        }

        // An update that fits nowhere must not keep a lost instance down.
        var chosen = item with { Component = preferred };
        return
            Own(builder.Input, item) is { } own
            && own.Version != preferred.Version
            && !builder.HasDestination(chosen)
            && builder.HasDestination(item with { Component = own })
            ? item with
            {
                Component = own,
            }
            : chosen;
    }

    /// <summary>Returns the version that the instance gets if it fits, or null if the instance must wait for its update.</summary>
    public static Component? Preferred(PlanInput input, ClassifiedInstance item)
    {
        var component = item.Component;
        if (item.Assignment is { } assignment && ApprovedVersions.IsUpdated(component, assignment))
        {
            return component;
        }

        if (ApprovedVersions.Find(input.Running, component) is not { } approved)
        {
            return component.Update.IsPaused ? Own(input, item) ?? component : component;
        }

        if (!ApprovedVersions.HaveSameShape(approved.Spec, component.Spec))
        {
            return Own(input, item) ?? component;
        }

        // The approved version may be unable to read what a later one has written.
        var hasNewerData = input.Running.OrphanedHomes.GetValueOrDefault(item.Instance)?.Rollback.DataVersion > approved.Version;
        return hasNewerData ? null : approved;
    }

    private static Component? Own(PlanInput input, ClassifiedInstance item) =>
        item.Assignment is { } assignment
        && assignment.SpecVersion != item.Component.Version
        && assignment.Spec.IsReplicated == item.Component.Spec.IsReplicated
        && input.Running.Versions.Find(item.Component.Name, assignment.SpecVersion)?.Outcome != VersionOutcome.Failed
            ? ApprovedVersions.Of(item.Component, assignment)
            : null;
}
