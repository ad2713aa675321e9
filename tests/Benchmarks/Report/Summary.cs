using Benchmarks.Scenarios;

namespace Benchmarks.Report;

/// <summary>One metric, aggregated over all pairs of runs.</summary>
/// <param name="Ratio">The median of the per-pair ratios, ours to theirs. NaN if the other product's value is zero or was not
/// measured.</param>
internal sealed record Summary(
    string Metric,
    string Unit,
    double Ours,
    double Theirs,
    double Ratio,
    double MinRatio,
    double MaxRatio,
    int Pairs,
    string Verdict
)
{
    public static IReadOnlyList<Summary> From(IReadOnlyList<Sample> samples, string ours, string theirs) =>
        [
            .. samples
                .GroupBy(s => (s.Metric, s.Unit))
                .Select(g => From(g.Key.Metric, g.Key.Unit, Values(g, ours), Values(g, theirs))),
        ];

    private static Summary From(string metric, string unit, Dictionary<int, double> ours, Dictionary<int, double> theirs)
    {
        var ratios = ours.Where(o => theirs.GetValueOrDefault(o.Key) > 0).Select(o => o.Value / theirs[o.Key]).ToArray();
        var (median, ratio) = (Median.Of(ours.Values), Median.Of(ratios));
        var (min, max) = (ratios.DefaultIfEmpty(double.NaN).Min(), ratios.DefaultIfEmpty(double.NaN).Max());
        var goal = Goal.All.FirstOrDefault(g => g.Metric == metric);
        var judged = goal?.Basis == GoalBasis.Value ? ours.Values.DefaultIfEmpty(double.NaN).Max() : ratio;
        var verdict = goal is null || double.IsNaN(judged) ? "" : goal.Verdict(judged);
        return new Summary(metric, unit, median, Median.Of(theirs.Values), ratio, min, max, ratios.Length, verdict);
    }

    private static Dictionary<int, double> Values(IEnumerable<Sample> samples, string product) =>
        samples.Where(s => s.Product == product).ToDictionary(s => s.Pair, s => s.Value);
}
