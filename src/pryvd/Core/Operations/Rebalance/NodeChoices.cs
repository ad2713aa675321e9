using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Records the moves and switchovers of operators in the assignments, so that a rebalance respects them for good.</summary>
internal static class NodeChoices
{
    /// <summary>Set for a job that an operator has started.</summary>
    public static readonly JobField<bool> Begins = JobField.Flag("chosen");

    /// <summary>Set for a job that overrides an operator's choice.</summary>
    public static readonly JobField<bool> Ends = JobField.Flag("ends_choice");

    public static JobDecision WithChoiceOf(this JobDecision decision, Job job) =>
        decision with
        {
            IsChosen = job.Get(Begins),
            EndsChoice = job.Get(Ends),
        };
}
