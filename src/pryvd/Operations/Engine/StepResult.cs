using System.Collections.Immutable;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>The result of evaluating a step once.</summary>
/// <param name="Message">Status text for the operator.</param>
public sealed record StepResult(StepOutcome Outcome, string Message)
{
    /// <summary>
    /// The job record with the step's changes to its values and its task for a node, or null if nothing changed.
    /// </summary>
    public Job? Job { get; init; }

    /// <summary>Node changes that are applied atomically with the step.</summary>
    public IReadOnlyList<JobNodeAction> Nodes { get; init; } = [];

    /// <summary>Instance changes that are applied atomically with the step.</summary>
    public IReadOnlyList<JobDecision> Instances { get; init; } = [];

    /// <summary>Reassignments of application users to other instances that are applied atomically with the step.</summary>
    public IReadOnlyList<UserHomeChange> Users { get; init; } = [];

    /// <summary>The instances, or the cluster state, that the step backed up.</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <summary>
    /// A change to the component clone that the job works on, or null. A step returns the change together with the outcome
    /// 'wait', and both are applied atomically.
    /// </summary>
    public CloneChange? CloneChange { get; init; }

    /// <summary>The step to continue with, or null for the next one in the list.</summary>
    public string? NextStep { get; init; }

    public static StepResult Done(string message = "") => new(StepOutcome.Done, message);

    public static StepResult RollBack(string reason) => new(StepOutcome.RollBack, reason);

    public static StepResult Wait(string message) => new(StepOutcome.Wait, message);
}

public enum StepOutcome
{
    /// <summary>The job continues with the next step.</summary>
    Done,

    /// <summary>The step is evaluated again later.</summary>
    Wait,

    /// <summary>The job continues only after an operator approves it.</summary>
    AwaitApproval,

    /// <summary>Leadership is transferred, and the new leader evaluates the step again.</summary>
    HandOver,

    /// <summary>The step failed. An operator decides whether to retry it.</summary>
    Halt,

    /// <summary>The step failed. The job is rolled back step by step and then marked as failed.</summary>
    RollBack,

    /// <summary>The job is complete. Any remaining steps are skipped.</summary>
    End,

    /// <summary>The job cannot continue and fails without a rollback.</summary>
    Fail,
}
