using Pryvd.Model.Components;

namespace Pryvd.Planning;

/// <summary>An instance for which nothing can be decided now, and what it waits for.</summary>
/// <param name="NeedsPerson">Nothing that the cluster does by itself ends it soon.</param>
public sealed record PlanWait(InstanceId Instance, Bucket Bucket, string Reason, bool NeedsPerson = false)
{
    /// <summary>The variables that the instance waits for, or null if it waits for something else.</summary>
    public IReadOnlyList<string>? UnsetVariables { get; init; }
}

/// <summary>The decisions that are due now, in order, and the instances that wait. Equal inputs give equal plans.</summary>
/// <param name="Waits">In the order of the instances.</param>
/// <param name="ByTime">Whether something waits only for time to pass.</param>
public sealed record Plan(IReadOnlyList<Decision> Decisions, IReadOnlyList<PlanWait> Waits, bool ByTime)
{
    /// <summary>Steps of updates, to be made after the decisions.</summary>
    public IReadOnlyList<UpdateStep> Steps { get; init; } = [];

    /// <summary>Whether the next plan is to follow soon, though nothing waits: a follower catches up, or is off.</summary>
    public bool IsWatching { get; init; }

    /// <summary>When the next run at a set time is due, in the cluster's time; null where none is.</summary>
    public long? DueMs { get; init; }

    public bool IsSilent => Decisions.Count == 0 && Steps.Count == 0;
}

public enum UpdateAction
{
    /// <summary>The canaries are well: the others get the new version, too.</summary>
    Promote,

    /// <summary>All that can have the new version have it and are well.</summary>
    Finish,

    /// <summary>The new version failed, and an earlier one comes back.</summary>
    RollBack,
}

/// <summary>A step of the update of a component as a whole.</summary>
/// <param name="Component">Its name.</param>
/// <param name="Version">That it has.</param>
/// <param name="Back">The version that comes back; 0 for other actions.</param>
public sealed record UpdateStep(string Component, long Version, UpdateAction Action, string Reason, long Back = 0);
