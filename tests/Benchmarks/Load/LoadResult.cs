using System.Diagnostics;

namespace Benchmarks.Load;

/// <summary>The results of the measured part of a load.</summary>
/// <param name="Latencies">The latency of every successful operation, in stopwatch ticks, sorted ascending and not
/// bucketed.</param>
internal sealed record LoadResult(TimeSpan Span, long[] Latencies, int Errors)
{
    public double PerSecond => Latencies.Length / Span.TotalSeconds;

    public double Milliseconds(double quantile) =>
        Latencies.Length == 0
            ? double.NaN
            : Latencies[(int)Math.Min(Latencies.Length - 1, quantile * Latencies.Length)] * 1_000.0 / Stopwatch.Frequency;
}
