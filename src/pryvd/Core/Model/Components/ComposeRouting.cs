namespace Pryvd.Model.Components;

/// <summary>The settings for the routes of a compose project that depend on the cluster, and not on the file alone.</summary>
internal static class ComposeRouting
{
    /// <summary>Turns 'watch_requests' on with a project's first route. Later, the setting stays unless the file changes it.</summary>
    /// <param name="current">The spec stored in the cluster, or null for a new project.</param>
    public static ComponentSpec WithDefaults(ComponentSpec spec, ComponentSpec? current)
    {
        var isOpen =
            spec is { Routes.Count: > 0, Schedule: null, EffectiveUpdatePolicy.WatchesRequests: null }
            && !RunOnce.AppliesTo(spec);
        return isOpen && current is null or { Routes.Count: 0 } or { Update.WatchesRequests: true }
            ? spec with
            {
                Update = spec.EffectiveUpdatePolicy with { WatchesRequests = true },
            }
            : spec;
    }
}
