namespace Pryvd.Model.Components;

/// <summary>How far the rollout of a component's current version has progressed.</summary>
public enum UpdateStage
{
    /// <summary>The update is finished, or has no update policy. A failure then halts it until an operator intervenes.</summary>
    None,

    /// <summary>The canary instances run the new version while the others wait.</summary>
    Canary,

    /// <summary>The instances get the new version one after another.</summary>
    Rolling,

    /// <summary>
    /// An operator has approved (promoted) the new version. Instances are updated one after another, without waiting for each to
    /// stay healthy.
    /// </summary>
    Promoted,

    /// <summary>
    /// A previous version is being restored. The restored version is not verified again and is never rolled back.
    /// </summary>
    Returning,
}

/// <summary>What follows the failure of a version whose old code may be unable to read its data (<see cref="Upgrades"/>).</summary>
public enum FailureStage
{
    None,

    /// <summary>The nodes find out whether the version has touched data, and start none of the services at risk.</summary>
    Inspecting,

    /// <summary>The version stays, until it becomes healthy or a user replaces it.</summary>
    Kept,
}

/// <summary>The stored state of a component's update. The planner reads it to decide the next step.</summary>
/// <param name="IsPaused">If true, no instance gets another version until an operator resumes the update.</param>
/// <param name="Failed">The version whose failure caused the rollback to the current one, or 0.</param>
/// <param name="Reason">Why that version failed, or the current one if it has a <see cref="Failure"/>.</param>
public sealed record UpdateState(UpdateStage Stage, bool IsPaused, long Failed, string Reason)
{
    public static readonly UpdateState None = new(UpdateStage.None, IsPaused: false, 0, "");

    public FailureStage Failure { get; init; }

    /// <summary>True if the update is monitored, so that the update policy reacts if the new version fails.</summary>
    public bool IsTrial => Stage is UpdateStage.Canary or UpdateStage.Rolling or UpdateStage.Promoted;

    /// <summary>
    /// Returns true if an instance in the given state halts the update or marks the new version as failed. Under an update
    /// policy, a single crash is not a failure: the node restarts the instance until the deadline passes or a crash loop is
    /// detected.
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
    /// <param name="previous">The component before the change, or null if the component is new.</param>
    /// <param name="item">The component with its new spec and version.</param>
    /// <param name="isRollback">True if a rollback restores the spec of a previous version.</param>
    /// <param name="byDefault">Whether to use the default update policy if the component file has none.</param>
    public static UpdateState Start(Component? previous, Component item, bool isRollback, bool byDefault = true)
    {
        var isPaused = previous?.Update.IsPaused ?? false;
        if (
            previous is null
            || item.Spec is { Parts: [], HasDatabases: true }
            || (item.Spec.Update is null && !(byDefault && RunsContinuously(item.Spec)))
        )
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
    /// Returns false for scheduled and run-once components. Rolling back such a component would execute its previous version a
    /// second time.
    /// </summary>
    private static bool RunsContinuously(ComponentSpec spec) => spec.Schedule is null && !RunOnce.AppliesTo(spec);
}
