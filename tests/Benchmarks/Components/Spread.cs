using Benchmarks.Scenarios;

namespace Benchmarks.Components;

/// <summary>Formats repeated measurements as median, range and count.</summary>
internal static class Spread
{
    /// <param name="values">The measurements, in seconds.</param>
    public static string Format(IReadOnlyList<double> values) =>
        $"{Median.Of(values), 6:F2} s   ({values.Min():F2} to {values.Max():F2}, {values.Count} times)";
}
