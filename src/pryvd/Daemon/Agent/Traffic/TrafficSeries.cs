using Pryv.V1;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// The request counters of one metric series. Holds the totals since the daemon started, and the counts for the last minute in
/// ten-second intervals.
/// </summary>
/// <param name="firstSeen">When the series was first seen. All times are from the same monotonic clock.</param>
internal sealed class TrafficSeries(TimeSpan firstSeen)
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private const int Slices = 6;
    private const int FirstErrorStatus = 500;
    private static readonly TimeSpan Slice = Window / Slices;

    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, Slices).Select(_ => new Bucket())];
    private readonly Bucket _total = new();

    /// <summary>Counts one request.</summary>
    /// <param name="now">
    /// The current time, or null if the request is old. An old request counts towards the totals but not towards the current
    /// rates.
    /// </param>
    public void Add(AccessLine line, TimeSpan? now)
    {
        _total.Add(line);
        if (now is { } time)
        {
            var number = (long)(time / Slice);
            var bucket = _buckets[number % Slices];
            if (bucket.Number != number)
            {
                _buckets[number % Slices] = bucket = new Bucket { Number = number };
            }

            bucket.Add(line);
        }
    }

    /// <summary>Returns the latency histograms of the last minute (see <see cref="LatencyHistogram"/>).</summary>
    public IEnumerable<int[]> Times(TimeSpan now) =>
        _buckets.Where(bucket => bucket.Number > (long)(now / Slice) - Slices).Select(bucket => bucket.Times);

    public HostTraffic Read(TrafficStats.Key key, TimeSpan now)
    {
        var number = (long)(now / Slice);
        var recent = _buckets.Where(bucket => bucket.Number > number - Slices).ToList();
        var since = TimeSpan.FromTicks(Math.Max(firstSeen.Ticks, Slice.Ticks * Math.Max(0, number - Slices + 1)));
        var seconds = Math.Max(1, (now - since).TotalSeconds);
        return new HostTraffic
        {
            Proxy = key.Proxy,
            Host = key.Host,
            Instance = key.Instance,
            Requests = _total.Requests,
            Errors = _total.Errors,
            Bytes = _total.Bytes,
            RequestRate = recent.Sum(bucket => bucket.Requests) / seconds,
            ErrorRate = recent.Sum(bucket => bucket.Errors) / seconds,
            ByteRate = recent.Sum(bucket => bucket.Bytes) / seconds,
            MedianSeconds = LatencyHistogram.Quantile(recent.Select(bucket => bucket.Times), 0.5),
            LateSeconds = LatencyHistogram.Quantile(recent.Select(bucket => bucket.Times), 0.95),
            SlowSeconds = LatencyHistogram.Quantile(recent.Select(bucket => bucket.Times), 0.99),
        };
    }

    private sealed class Bucket
    {
        public long Number { get; init; } = long.MinValue;

        public long Requests { get; private set; }

        public long Errors { get; private set; }

        public long Bytes { get; private set; }

        public int[] Times { get; } = new int[LatencyHistogram.BucketCount];

        public void Add(AccessLine line)
        {
            Requests++;
            Errors += line.Status >= FirstErrorStatus ? 1 : 0;
            Bytes += line.Bytes;
            Times[LatencyHistogram.BucketOf(line.Seconds)]++;
        }
    }
}
