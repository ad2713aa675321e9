namespace Pryvd.Model.Components;

/// <summary>
/// Support for run-once components, whose instances are finished when they exit with code 0. In the spec, run-once is encoded as
/// a special health check of the kind 'process', which every pryvd version accepts. Older nodes do not understand its meaning and
/// restart the instance when it exits.
/// </summary>
public static class RunOnce
{
    private const string Once = "once";

    public static readonly CheckSpec Check = new("run-once", CheckKind.Process, "", Once, [], 1_000, 1_000, 1, 1, 0);

    /// <summary>
    /// Returns true if the spec describes a run-once component. If the component has several services (parts), all of them must
    /// be run-once.
    /// </summary>
    public static bool AppliesTo(ProcessSpec spec) =>
        spec is ComponentSpec { Parts.Count: > 0 } component
            ? component.Parts.All(AppliesTo)
            : spec.Checks.Any(check => check is { Kind: CheckKind.Process, Path: Once });

    /// <summary>Returns true if a run-once instance has finished, and no new version or restart was requested since.</summary>
    public static bool IsDone(Assignment assignment, InstanceStatus? status) =>
        status is { State: InstanceState.Stopped, Reason: StatusReason.Done } && MatchesAssignment(assignment, status);

    /// <summary>Returns true if the instance has exhausted its retries and will not be restarted.</summary>
    public static bool HasFailedPermanently(Assignment assignment, InstanceStatus? status) =>
        status is { State: InstanceState.GaveUp } && MatchesAssignment(assignment, status);

    private static bool MatchesAssignment(Assignment assignment, InstanceStatus status) =>
        assignment.Wanted
        && status.SpecVersion == assignment.RunVersion
        && status.Restart == assignment.Restart
        && AppliesTo(assignment.Spec);
}
