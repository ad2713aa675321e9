namespace Pryvd.Model.Components;

/// <summary>The stage of the update to a component's current version.</summary>
public enum UpdateStage
{
    /// <summary>The update is finished, or is not a trial. A failure halts it until an operator decides.</summary>
    None,

    /// <summary>The canary instances run the new version while the others wait.</summary>
    Canary,

    /// <summary>The instances get the new version one after another.</summary>
    Rolling,

    /// <summary>
    /// Like rolling, but without waiting for instances to stay healthy, because an operator promoted the version.
    /// </summary>
    Promoted,

    /// <summary>A previous version is being restored. It is not tried out again and is never rolled back itself.</summary>
    Returning,
}

/// <summary>The state of a component's update, from which the planner continues.</summary>
/// <param name="IsPaused">If true, no instance gets another version until an operator resumes the update.</param>
/// <param name="Failed">The version whose failure caused the rollback to the current one, or 0.</param>
/// <param name="Reason">Why that version failed.</param>
public sealed record UpdateState(UpdateStage Stage, bool IsPaused, long Failed, string Reason)
{
    public static readonly UpdateState None = new(UpdateStage.None, IsPaused: false, 0, "");

    /// <summary>True if the update policy handles a failure of the new version.</summary>
    public bool IsTrial => Stage is UpdateStage.Canary or UpdateStage.Rolling or UpdateStage.Promoted;

    /// <summary>
    /// Returns true if an instance in this state halts the update or fails the version on trial. A single crash does not fail a
    /// trial: the node restarts the instance until the deadline or a crash loop.
    /// </summary>
    public bool IsFailedBy(InstanceState state) =>
        state
            is InstanceState.CrashLoop
                or InstanceState.GaveUp
                or InstanceState.Failed
                or InstanceState.Unhealthy
                or InstanceState.DataLost
        || (state == InstanceState.Backoff && !IsTrial);

    /// <summary>Returns the initial state of the update to a new version.</summary>
    /// <param name="previous">The component before the change, or null if it is new and needs no update.</param>
    /// <param name="item">The component with its new spec and run version.</param>
    /// <param name="isRollback">True if a rollback restores the spec of a previous version.</param>
    /// <param name="byDefault">Whether a version is tried out even if its file has no update policy.</param>
    public static UpdateState Start(Component? previous, Component item, bool isRollback, bool byDefault = true)
    {
        var isPaused = previous?.Update.IsPaused ?? false;
        if (previous is null || (item.Spec.Update is null && !(byDefault && RunsContinuously(item.Spec))))
        {
            return None with { IsPaused = isPaused };
        }

        if (item.RunVersion == previous.RunVersion && item.Spec.Checks.SequenceEqual(previous.Spec.Checks))
        {
            return previous.Update;
        }

        if (isRollback)
        {
            return None with { Stage = UpdateStage.Returning, IsPaused = isPaused };
        }

        var stage = item.Spec.EffectiveUpdatePolicy.Canaries > 0 ? UpdateStage.Canary : UpdateStage.Rolling;
        return None with { Stage = stage, IsPaused = isPaused };
    }

    /// <summary>
    /// A scheduled or run-once component has already done its work with the previous version. A rollback must not make that
    /// version do the work again.
    /// </summary>
    private static bool RunsContinuously(ComponentSpec spec) => spec.Schedule is null && !RunOnce.AppliesTo(spec);
}
