namespace Pryv.Consensus.Runner;

/// <summary>Stores recent duration measurements for computing percentiles. Thread-safe.</summary>
public sealed class Samples(int capacity = 512)
{
    /// <summary>
    /// Minimum number of samples for a percentile. With fewer samples, the slowest one alone would determine the result.
    /// </summary>
    public const int Fewest = 100;

    /// <summary>
    /// Number of consecutive blocks of 100 samples that <see cref="Lasting"/> examines. This equals one minute of heartbeats to
    /// two followers.
    /// </summary>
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
    /// Returns the sustained 99th percentile in milliseconds, or 0 if there are too few samples. Recent samples are split into
    /// blocks of 100, and the lowest of the blocks' maximums is returned. A brief load spike therefore has no effect.
    /// </summary>
    public double Lasting()
    {
        lock (_gate)
        {
            // Samples are grouped in blocks of 100. The current block is ignored until it is full.
            return _count < Fewest * Hundreds
                ? 0
                : _slowest.Where((_, hundred) => _count % Fewest == 0 || hundred != _count / Fewest % Hundreds).Min();
        }
    }

    /// <summary>
    /// Returns the shortest of the given number of most recent samples, in milliseconds. Returns 0 if there are not that many
    /// samples yet.
    /// </summary>
    public double Fastest(int last)
    {
        lock (_gate)
        {
            return _count < last
                ? 0
                : Enumerable.Range(1, last).Min(back => _milliseconds[(_count - back) % _milliseconds.Length]);
        }
    }

    /// <summary>
    /// The duration that <paramref name="share"/> (0 to 1) of the samples do not exceed, in milliseconds; 0 while there are fewer
    /// than <see cref="Fewest"/>.
    /// </summary>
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
