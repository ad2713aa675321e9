using System.Collections.Immutable;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>The result of evaluating a step once.</summary>
/// <param name="Message">Status text for the operator.</param>
public sealed record StepResult(StepOutcome Outcome, string Message)
{
    /// <summary>
    /// The updated job record, or null if the step did not change it. A step may change the job's stored values and the task that
    /// the job gives to a node.
    /// </summary>
    public Job? Job { get; init; }

    /// <summary>Node changes that are applied atomically with the step.</summary>
    public IReadOnlyList<JobNodeAction> Nodes { get; init; } = [];

    /// <summary>Instance changes that are applied atomically with the step.</summary>
    public IReadOnlyList<JobDecision> Instances { get; init; } = [];

    /// <summary>Moves of application users to other instances. They are committed together with the job step.</summary>
    public IReadOnlyList<UserHomeChange> Users { get; init; } = [];

    /// <summary>The names of what this step backed up: instances, or the cluster state.</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <inheritdoc cref="JobChange.SavedDataMs"/>
    public long SavedDataMs { get; init; }

    /// <summary>
    /// A change to the cloned component that the job works on, or null. It is returned with the outcome 'wait', and both are
    /// applied atomically.
    /// </summary>
    public CloneChange? CloneChange { get; init; }

    /// <summary>A new version of a project, or null. Like <see cref="CloneChange"/>, it is returned with the outcome 'wait'.</summary>
    public JobDeploy? Deploy { get; init; }

    /// <summary>The name of the job step to run next, or null to run the steps in their normal order.</summary>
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

    /// <summary>Another node must become the leader, and then runs the step again.</summary>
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
