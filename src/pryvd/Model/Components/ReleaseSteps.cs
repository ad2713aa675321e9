namespace Pryvd.Model.Components;

/// <summary>
/// A release step is a part that runs once and that other parts wait for with <c>done</c>, such as a database migration. During
/// an update it runs first, like the <c>release</c> hook, while the previous version keeps running.
/// </summary>
public static class ReleaseSteps
{
    public static bool IsStep(Assignment part) =>
        part is { Parent: { } parent, IsAuxiliary: false } && IsStep(parent.Spec, part.Instance.Part);

    public static bool IsStep(ComponentSpec spec, string part) =>
        spec.Parts.Any(other => other.After.GetValueOrDefault(part) == PartStage.Done);

    public static bool AreIn(ComponentSpec spec) => spec.Parts.Any(part => part.After.Values.Contains(PartStage.Done));

    /// <summary>Whether something must succeed before a new version starts: a release step or the 'release' hook.</summary>
    public static bool HasRelease(ComponentSpec spec) => AreIn(spec) || spec.Hooks.ContainsKey(HookNames.Release);
}
