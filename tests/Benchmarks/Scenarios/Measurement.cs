namespace Benchmarks.Scenarios;

/// <summary>The value of one metric in one run.</summary>
internal sealed record Measurement(string Metric, string Unit, double Value);
