using Pryvd.Model.Projects;

namespace Pryvd.Model.Components;

/// <summary>The images that a project has left by a rollback. An automatic update never deploys them again.</summary>
internal static class RejectedImages
{
    private const int MaxCount = 32;

    /// <summary>Returns the value of <see cref="Component.RejectedImages"/> after a rollback to the given spec.</summary>
    public static IReadOnlyList<string> AfterRollback(Component old, ComponentSpec restored)
    {
        var left = old
            .Spec.WithAllParts()
            .ProcessSpecs.Where(process => process is { UpdatesAutomatically: true, Image: not null })
            .Select(process => process.Image!.Id)
            .Where(id => !Uses(restored, id))
            .ToList();
        return left.Count == 0 ? old.RejectedImages : [.. old.RejectedImages.Union(left).TakeLast(MaxCount)];
    }

    /// <summary>The history covers the rollbacks from before a service asked for automatic updates.</summary>
    public static bool Contains(ComponentTables running, Component project, string id) =>
        !Uses(project.Spec, id)
        && (project.RejectedImages.Contains(id) || running.Versions.ForComponent(project.Name).Any(old => Uses(old.Spec, id)));

    private static bool Uses(ComponentSpec spec, string id) =>
        spec.WithAllParts().ProcessSpecs.Any(process => process.Image?.Id == id);
}
