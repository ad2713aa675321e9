namespace Pryvd.Agent.Traffic;

/// <summary>
/// A latency histogram from 1 ms to about 15 minutes. Each bucket is about 20 % wider than the previous bucket.
/// </summary>
internal static class LatencyHistogram
{
    public const int BucketCount = 80;

    private const int BucketsPerDoubling = 4;

    public static int BucketOf(double seconds) =>
        seconds <= 0.001 ? 0 : Math.Min(BucketCount - 1, (int)Math.Ceiling(Math.Log2(seconds * 1_000) * BucketsPerDoubling));

    /// <summary>Returns the latency quantile in seconds, or 0 if there are no samples.</summary>
    public static double Quantile(IEnumerable<int[]> histograms, double quantile)
    {
        var all = new long[BucketCount];
        foreach (var counts in histograms)
        {
            for (var bucket = 0; bucket < BucketCount; bucket++)
            {
                all[bucket] += counts[bucket];
            }
        }

        var remaining = Math.Ceiling(all.Sum() * quantile);
        for (var bucket = 0; bucket < BucketCount && remaining > 0; bucket++)
        {
            remaining -= all[bucket];
            if (remaining <= 0)
            {
                return Math.Pow(2, (double)bucket / BucketsPerDoubling) / 1_000;
            }
        }

        return 0;
    }
}
