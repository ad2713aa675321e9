namespace Pryvd.Agent.Traffic;

/// <summary>A latency histogram whose buckets grow by a fifth each, from a millisecond to a quarter of an hour.</summary>
internal static class Durations
{
    public const int Steps = 80;

    private const int StepsToDouble = 4;

    public static int StepOf(double seconds) =>
        seconds <= 0.001 ? 0 : Math.Min(Steps - 1, (int)Math.Ceiling(Math.Log2(seconds * 1_000) * StepsToDouble));

    /// <summary>Returns the latency quantile in seconds, or 0 if there are no samples.</summary>
    public static double Share(IEnumerable<int[]> counted, double share)
    {
        var all = new long[Steps];
        foreach (var counts in counted)
        {
            for (var step = 0; step < Steps; step++)
            {
                all[step] += counts[step];
            }
        }

        var left = Math.Ceiling(all.Sum() * share);
        for (var step = 0; step < Steps && left > 0; step++)
        {
            left -= all[step];
            if (left <= 0)
            {
                return Math.Pow(2, (double)step / StepsToDouble) / 1_000;
            }
        }

        return 0;
    }
}
