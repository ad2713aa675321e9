using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>An instance that must wait before the planner can act on it, with the reason.</summary>
/// <param name="NeedsOperator">Whether an operator must act to end the wait.</param>
public sealed record PlanWait(InstanceId Instance, Bucket Bucket, string Reason, bool NeedsOperator = false)
{
    /// <summary>The variables that the instance waits for, or null if it waits for something else.</summary>
    public IReadOnlyList<string>? UnsetVariables { get; init; }
}

/// <summary>
/// The decisions to apply now, in order, and the instances that must wait. The same input always produces the same plan.
/// </summary>
/// <param name="Waits">The waiting instances, sorted by instance id.</param>
/// <param name="ByTime">Whether any instance is only waiting for a timer.</param>
public sealed record Plan(IReadOnlyList<Decision> Decisions, IReadOnlyList<PlanWait> Waits, bool ByTime)
{
    /// <summary>
    /// Actions on whole components, such as finishing or rolling back an update. They are applied after the decisions about
    /// single instances.
    /// </summary>
    public IReadOnlyList<UpdateStep> Steps { get; init; } = [];

    /// <summary>
    /// Whether to plan again soon even if no instance is waiting, for example to track a follower that is catching up or offline.
    /// </summary>
    public bool IsWatching { get; init; }

    /// <summary>The cluster time of the next scheduled instance start, or null if there is none.</summary>
    public long? DueMs { get; init; }

    /// <summary>The instances run, so these are no waits.</summary>
    internal IReadOnlyList<Blockage> BlockedStandbys { get; init; } = [];

    public bool IsEmpty => Decisions.Count == 0 && Steps.Count == 0;
}

public enum UpdateAction
{
    /// <summary>The canary instances are healthy, so the remaining instances are updated too.</summary>
    Promote,

    /// <summary>The update is complete: every instance that can be updated runs the new version and is healthy.</summary>
    Finish,

    /// <summary>The new version failed, so the component is rolled back to an earlier version.</summary>
    RollBack,

    /// <summary>The new version failed, and the nodes must find out whether it has touched data.</summary>
    Inspect,

    /// <summary>The new version failed, and stays because it has touched data.</summary>
    Keep,

    /// <summary>The new version failed before the project spoke, so the code and the data are rolled back.</summary>
    Return,
}

/// <summary>A step in the update of a whole component.</summary>
/// <param name="Component">The component's name.</param>
/// <param name="Version">The component's current version.</param>
/// <param name="RollbackVersion">The version to roll back to, or 0 if this step is not a rollback.</param>
public sealed record UpdateStep(string Component, long Version, UpdateAction Action, string Reason, long RollbackVersion = 0);
