namespace Pryvd.Model.Components;

/// <summary>
/// The lease duration of an instance whose failover is delayed or impossible. It is replicated before such a lease is granted, so that every
/// later leader knows how long to wait. An instance without one gets the short lease that follows from the dead timeout.
/// </summary>
/// <param name="TtlMs">The duration of new leases.</param>
/// <param name="MaxTtlMs">The longest lease that may still be valid. It exceeds the duration after that was lowered.</param>
/// <param name="ChangedIndex">Log index of the last change. A change that was based on an earlier value is ignored.</param>
public readonly record struct LongLease(long TtlMs, long MaxTtlMs, long ChangedIndex)
{
    /// <summary>The recorded duration of a lifted lease, which lasts for <see cref="UnlimitedMs"/>.</summary>
    internal const long Lifted = int.MaxValue;

    /// <summary>
    /// The duration of a lease that practically never ends. A lease can be shortened while a process runs, but not added, so a process
    /// that may need one later gets this one.
    /// </summary>
    internal const long UnlimitedMs = 10L * 365 * 24 * 3_600 * 1_000;

    public TimeSpan Ttl => DurationOf(TtlMs);

    public TimeSpan MaxTtl => DurationOf(MaxTtlMs);

    /// <summary>Whether the instance's node may hold a lease that never ends.</summary>
    internal bool IsLifted => MaxTtlMs == Lifted;

    private static TimeSpan DurationOf(long recordedMs) =>
        TimeSpan.FromMilliseconds(recordedMs == Lifted ? UnlimitedMs : recordedMs);
}
