namespace Benchmarks.Report;

/// <summary>The value of one metric for one product in one pair of runs.</summary>
internal sealed record Sample(
    DateTimeOffset Time,
    int Pair,
    string Scenario,
    string Product,
    string Metric,
    string Unit,
    double Value
);
