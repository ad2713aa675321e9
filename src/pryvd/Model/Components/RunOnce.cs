namespace Pryvd.Model.Components;

/// <summary>
/// Components that run once: an instance that exits with code 0 is done. The spec encodes this as a process check, which every
/// version of pryvd accepts. A node that does not know this meaning restarts the instance when it exits.
/// </summary>
public static class RunOnce
{
    private const string Once = "once";

    public static readonly CheckSpec Check = new("run-once", CheckKind.Process, "", Once, [], 1_000, 1_000, 1, 1, 0);

    /// <summary>Returns true if the spec runs once. A spec with parts does only if all its parts do.</summary>
    public static bool IsOf(ComponentSpec spec) =>
        spec.Parts.Count > 0 ? spec.Parts.All(IsOf) : spec.Checks.Any(check => check is { Kind: CheckKind.Process, Path: Once });

    /// <summary>
    /// Returns true if the instance has completed its current assignment, and no new version or restart was requested since.
    /// </summary>
    public static bool IsDone(Assignment held, InstanceStatus? status) => status is { State: InstanceState.Stopped, Note: StatusNote.Done } && IsOfOrder(held, status);

    /// <summary>Returns true if the instance has exhausted its retries and will not be restarted.</summary>
    public static bool HasGivenUp(Assignment held, InstanceStatus? status) => status is { State: InstanceState.GaveUp } && IsOfOrder(held, status);

    private static bool IsOfOrder(Assignment held, InstanceStatus status) =>
        held.Wanted && status.SpecVersion == held.RunVersion && status.Restart == held.Restart && IsOf(held.Spec);
}
