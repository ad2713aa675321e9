namespace Pryv.Consensus.Runner;

/// <summary>The newest durations of something, for percentiles; thread-safe.</summary>
public sealed class Samples(int capacity = 512)
{
    /// <summary>With fewer samples the slowest one alone would decide the percentile.</summary>
    public const int Fewest = 100;

    /// <summary>Hundreds in a row that <see cref="Lasting"/> looks at: a minute of heartbeats to two followers.</summary>
    public const int Hundreds = 12;

    private readonly Lock _gate = new();
    private readonly double[] _slowest = new double[Hundreds];
    private readonly double[] _milliseconds = new double[capacity];
    private long _count;

    public void Add(TimeSpan duration)
    {
        lock (_gate)
        {
            var hundred = _count / Fewest % Hundreds;
            _slowest[hundred] =
                _count % Fewest == 0 ? duration.TotalMilliseconds : Math.Max(_slowest[hundred], duration.TotalMilliseconds);
            _milliseconds[_count++ % _milliseconds.Length] = duration.TotalMilliseconds;
        }
    }

    /// <summary>
    /// How slow one in a hundred has been for a while, in milliseconds: the slowest of each of the last hundreds took at least this long. A machine that was
    /// busy for a moment does not count. 0 while there are too few samples.
    /// </summary>
    public double Lasting()
    {
        lock (_gate)
        {
            // The hundred under way says nothing before it is full.
            return _count < Fewest * Hundreds
                ? 0
                : _slowest.Where((_, hundred) => _count % Fewest == 0 || hundred != _count / Fewest % Hundreds).Min();
        }
    }

    /// <summary>The fastest of the last ones, in milliseconds; 0 while there are fewer.</summary>
    public double Fastest(int last)
    {
        lock (_gate)
        {
            return _count < last
                ? 0
                : Enumerable.Range(1, last).Min(back => _milliseconds[(_count - back) % _milliseconds.Length]);
        }
    }

    /// <summary>The duration that <paramref name="share"/> (0 to 1) of the samples do not exceed, in milliseconds; 0 while there are fewer than <see cref="Fewest"/>.</summary>
    public double Percentile(double share)
    {
        double[] sorted;
        lock (_gate)
        {
            sorted = _milliseconds[..(int)Math.Min(_count, _milliseconds.Length)];
        }

        Array.Sort(sorted);
        return sorted.Length < Fewest ? 0 : sorted[(int)Math.Min(sorted.Length - 1, share * sorted.Length)];
    }
}
