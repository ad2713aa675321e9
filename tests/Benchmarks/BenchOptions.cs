namespace Benchmarks;

/// <summary>The options of a benchmark run.</summary>
/// <param name="Only">Names of the scenarios to run. Empty means all.</param>
/// <param name="Products">The products to measure: both for a comparison, or only one.</param>
/// <param name="Directory">Data directory of the clusters. It must be on a real disk.</param>
/// <param name="Output">Directory for the JSON Lines result file.</param>
/// <param name="Span">How long a load is measured, after its warm-up.</param>
/// <param name="Vars">Number of keys in a full cluster.</param>
/// <param name="Faults">How many times the leader of each cluster is killed or suspended.</param>
internal sealed record BenchOptions(
    int Pairs,
    IReadOnlyList<string> Only,
    IReadOnlyList<string> Products,
    string Pryvd,
    string Directory,
    string Output,
    TimeSpan WarmUp,
    TimeSpan Span,
    int Vars,
    int Faults
);
