using System.Collections.Immutable;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>The result of evaluating a step once.</summary>
/// <param name="Message">Status text for the operator.</param>
public sealed record StepResult(StepTurn Turn, string Message)
{
    /// <summary>The job with its updated values and work, or null if they are unchanged.</summary>
    public Job? Job { get; init; }

    /// <summary>Node changes that are applied atomically with the step.</summary>
    public IReadOnlyList<NodeWish> Nodes { get; init; } = [];

    /// <summary>Instance changes that are applied atomically with the step.</summary>
    public IReadOnlyList<JobDecision> Instances { get; init; } = [];

    /// <summary>Users that get a new home atomically with the step.</summary>
    public IReadOnlyList<UserWish> Users { get; init; } = [];

    /// <summary>Subjects (instances or the cluster) that have a new backup.</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <summary>The step to continue with, or null for the next one in the list.</summary>
    public string? Then { get; init; }

    public static StepResult Done(string message = "") => new(StepTurn.Done, message);

    public static StepResult TakeBack(string why) => new(StepTurn.TakeBack, why);

    public static StepResult Wait(string message) => new(StepTurn.Wait, message);
}

public enum StepTurn
{
    /// <summary>The job continues with the next step.</summary>
    Done,

    /// <summary>The step is evaluated again later.</summary>
    Wait,

    /// <summary>An operator has to approve first.</summary>
    Ask,

    /// <summary>Leadership is transferred, and the new leader evaluates the step again.</summary>
    HandOver,

    /// <summary>The step failed. An operator decides whether to retry it.</summary>
    Halt,

    /// <summary>The step failed. The job is rolled back step by step and then marked as failed.</summary>
    TakeBack,

    /// <summary>The job is complete. Any remaining steps are skipped.</summary>
    End,

    /// <summary>The job cannot continue and fails without a rollback.</summary>
    Fail,
}
