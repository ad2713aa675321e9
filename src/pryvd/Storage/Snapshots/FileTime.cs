namespace Pryvd.Snapshots;

/// <summary>
/// Keeps a file's time as nanoseconds in 64 bits. Like XFS, it spends their 584 years on 1901 to 2486, which includes all times of
/// ext4. The number wraps around in 2262, so that earlier times are plain nanoseconds since 1970.
/// </summary>
internal static class FileTime
{
    private const long NanosPerSecond = 1_000_000_000;
    private const long MinSeconds = int.MinValue;
    private const long MaxSeconds = MinSeconds + (long)(ulong.MaxValue / NanosPerSecond) - 1;

    /// <summary>A time outside the range becomes the nearest one in it, as on those file systems.</summary>
    public static long Pack(long seconds, uint nanos) =>
        unchecked((Math.Clamp(seconds, MinSeconds, MaxSeconds) * NanosPerSecond) + nanos);

    public static (long Seconds, long Nanos) Unpack(long packed)
    {
        var (seconds, nanos) = Math.DivRem(unchecked((ulong)(packed - (MinSeconds * NanosPerSecond))), (ulong)NanosPerSecond);
        return ((long)seconds + MinSeconds, (long)nanos);
    }

    public static DateTimeOffset ToDate(long packed)
    {
        var (seconds, nanos) = Unpack(packed);
        return DateTimeOffset.FromUnixTimeSeconds(seconds).AddTicks(nanos / TimeSpan.NanosecondsPerTick);
    }
}
