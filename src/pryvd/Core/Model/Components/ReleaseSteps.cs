namespace Pryvd.Model.Components;

/// <summary>
/// Helpers for release steps, such as database migrations. A release step is a service that runs once and that other services
/// wait for (condition <c>done</c>). In an update it runs first, like the <c>release</c> hook, while the old version keeps
/// running.
/// </summary>
public static class ReleaseSteps
{
    public static bool IsStep(Assignment part) =>
        part is { Parent: { } parent, IsAuxiliary: false } && IsStep(parent.Spec, part.Instance.Part);

    public static bool IsStep(ComponentSpec spec, string part) =>
        spec.Parts.Any(other => other.After.GetValueOrDefault(part) == PartStage.Done);

    public static bool AreIn(ComponentSpec spec) => spec.Parts.Any(part => part.After.Values.Contains(PartStage.Done));

    /// <summary>
    /// Whether the spec has a 'release' hook or a release step, such as a database migration, that must succeed before a new
    /// version starts.
    /// </summary>
    public static bool HasRelease(ComponentSpec spec) => AreIn(spec) || spec.Hooks.ContainsKey(HookNames.Release);
}
