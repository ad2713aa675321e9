namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Estimates how long the journal takes to apply, which a failover must do first. The speed is learned from earlier batches. This
/// class has no clock.
/// </summary>
internal sealed class Backlog
{
    /// <summary>A batch starts at this backlog. Larger batches merge more writes.</summary>
    public const double BatchMs = 1_000;

    /// <summary>Beyond this backlog, the sender is slowed down.</summary>
    public const double MaxMs = 3_000;

    /// <summary>Each file that a batch touches takes about as long as writing this much.</summary>
    private const long BytesPerFile = 16 << 10;

    /// <summary>Also the first guess. It bounds the size of the journal on a fast disk.</summary>
    private const double MaxBytesPerMs = 128 << 10;

    private const double MinBytesPerMs = 4 << 10;

    /// <summary>The time of a smaller batch is mostly that of its flushes.</summary>
    private const long MinMeasuredBytes = 16 << 20;

    private long _files;
    private double _bytesPerMs = MaxBytesPerMs;

    /// <summary>The number of files that the changes in the journal touch. A file may count several times.</summary>
    public long Files => Volatile.Read(ref _files);

    public void AddFiles(long count) => Interlocked.Add(ref _files, count);

    public double TimeToApplyMs(long bytes, long files) => bytes == 0 ? 0 : (bytes + (files * BytesPerFile)) / _bytesPerMs;

    public void OnApplied(long bytes, long files, long elapsedMs)
    {
        AddFiles(-files);
        var work = bytes + (files * BytesPerFile);
        if (bytes > 0 && work >= MinMeasuredBytes)
        {
            var measured = Math.Clamp(work / (elapsedMs + 1.0), MinBytesPerMs, MaxBytesPerMs);
            _bytesPerMs = (_bytesPerMs + measured) / 2;
        }
    }
}
