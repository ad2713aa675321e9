using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The step before each start of PostgreSQL, which gives its data the format of its image.</summary>
/// <param name="Assignment">The assignment for which the step has begun.</param>
internal sealed record ConversionState(Assignment Assignment, ConversionStage Stage)
{
    /// <summary>Describes the current step. Empty while the format is only being checked.</summary>
    public string Detail { get; init; } = "";

    public bool IsFor(Assignment? current) =>
        current is { Wanted: true }
        && (current.Generation, current.RunVersion, current.History.Lineage)
            == (Assignment.Generation, Assignment.RunVersion, Assignment.History.Lineage);
}

internal enum ConversionStage
{
    Running,
    Cancelling,
    Finished,
}
