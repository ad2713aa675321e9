namespace Pryvd.Hosting;

/// <summary>
/// A deadline on the monotonic clock. The wall clock is not used, because it may be corrected by any amount before the deadline
/// is reached.
/// </summary>
/// <param name="At">The deadline as a value of <see cref="Environment.TickCount64"/>.</param>
public readonly record struct Deadline(long At)
{
    public TimeSpan Remaining => TimeSpan.FromMilliseconds(Math.Max(0, At - Environment.TickCount64));

    public bool IsExpired => At <= Environment.TickCount64;

    public static Deadline In(TimeSpan timeout) =>
        new(Environment.TickCount64 + (long)Math.Clamp(timeout.TotalMilliseconds, 0, int.MaxValue));

    /// <summary>Derives the deadline for a call that has just arrived.</summary>
    /// <param name="call">The caller's deadline in UTC, or <see cref="DateTime.MaxValue"/> for none.</param>
    /// <param name="margin">Time reserved to reply before the caller gives up.</param>
    /// <param name="fallback">The timeout to use if the caller has no deadline.</param>
    public static Deadline FromCall(DateTime call, TimeSpan margin, TimeSpan fallback) =>
        In(call == DateTime.MaxValue ? fallback : call - DateTime.UtcNow - margin);
}
