namespace Benchmarks.Report;

/// <summary>A run that produced no result, with the last log lines of each member.</summary>
internal sealed record Failure(
    DateTimeOffset Time,
    int Pair,
    string Scenario,
    string Product,
    string Reason,
    IReadOnlyList<string> LogTails
);
