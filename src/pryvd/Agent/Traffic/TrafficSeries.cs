using Pryv.V1;

namespace Pryvd.Agent.Traffic;

/// <summary>The counters of one series: totals since the daemon started, and the last minute in ten-second slices.</summary>
/// <param name="begun">When the series was first seen. All times are from the same monotonic clock.</param>
internal sealed class TrafficSeries(TimeSpan begun)
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private const int Slices = 6;
    private const int FirstError = 500;
    private static readonly TimeSpan Slice = Window / Slices;

    private readonly Part[] _parts = [.. Enumerable.Range(0, Slices).Select(_ => new Part())];
    private readonly Part _all = new();

    /// <summary>Counts one request.</summary>
    /// <param name="now">Null for an old request, which is only added to the totals.</param>
    public void Add(AccessLine line, TimeSpan? now)
    {
        _all.Add(line);
        if (now is { } time)
        {
            var number = (long)(time / Slice);
            var part = _parts[number % Slices];
            if (part.Number != number)
            {
                _parts[number % Slices] = part = new Part { Number = number };
            }

            part.Add(line);
        }
    }

    /// <summary>Returns the latency histograms of the last minute (see <see cref="Durations"/>).</summary>
    public IEnumerable<int[]> Times(TimeSpan now) => _parts.Where(part => part.Number > (long)(now / Slice) - Slices).Select(part => part.Times);

    public HostTraffic Read(TrafficBook.Key key, TimeSpan now)
    {
        var number = (long)(now / Slice);
        var recent = _parts.Where(part => part.Number > number - Slices).ToList();
        var since = TimeSpan.FromTicks(Math.Max(begun.Ticks, Slice.Ticks * Math.Max(0, number - Slices + 1)));
        var seconds = Math.Max(1, (now - since).TotalSeconds);
        return new HostTraffic
        {
            Proxy = key.Proxy,
            Host = key.Host,
            Instance = key.Instance,
            Requests = _all.Requests,
            Errors = _all.Errors,
            Bytes = _all.Bytes,
            RequestRate = recent.Sum(part => part.Requests) / seconds,
            ErrorRate = recent.Sum(part => part.Errors) / seconds,
            ByteRate = recent.Sum(part => part.Bytes) / seconds,
            MedianSeconds = Durations.Share(recent.Select(part => part.Times), 0.5),
            LateSeconds = Durations.Share(recent.Select(part => part.Times), 0.95),
            SlowSeconds = Durations.Share(recent.Select(part => part.Times), 0.99),
        };
    }

    private sealed class Part
    {
        public long Number { get; init; } = long.MinValue;

        public long Requests { get; private set; }

        public long Errors { get; private set; }

        public long Bytes { get; private set; }

        public int[] Times { get; } = new int[Durations.Steps];

        public void Add(AccessLine line)
        {
            Requests++;
            Errors += line.Status >= FirstError ? 1 : 0;
            Bytes += line.Bytes;
            Times[Durations.StepOf(line.Seconds)]++;
        }
    }
}
