namespace Benchmarks.Scenarios;

/// <summary>The value of one metric in one run.</summary>
internal sealed record Measure(string Figure, string Unit, double Value);
