using System.Diagnostics;

namespace Pryv.Consensus.Runner;

/// <summary>
/// Samples write latency. Only one write is measured at a time, so that concurrent writes have no overhead. Thread-safe.
/// </summary>
internal sealed class WriteTimes(Samples samples)
{
    private const long None = 0;

    private long _measured = None;
    private long _startedAt;

    /// <summary>
    /// Starts measuring a write, unless another write is being measured. Must be called before the write can complete.
    /// </summary>
    public void Begin(long token)
    {
        if (Volatile.Read(ref _measured) == None && Interlocked.CompareExchange(ref _measured, token, None) == None)
        {
            Volatile.Write(ref _startedAt, Stopwatch.GetTimestamp());
        }
    }

    /// <param name="token">Identifies the write. The call is ignored unless this is the write being timed.</param>
    /// <param name="isDone">
    /// Whether the write succeeded. Rejected writes are not recorded, because their latency is not representative.
    /// </param>
    public void End(long token, bool isDone)
    {
        if (Volatile.Read(ref _measured) != token)
        {
            return;
        }

        if (isDone)
        {
            samples.Add(Stopwatch.GetElapsedTime(Volatile.Read(ref _startedAt)));
        }

        Volatile.Write(ref _measured, None);
    }
}
