namespace Pryvd.Model.Components;

/// <summary>Decides when a process gets its stop signal because its lease is not being renewed.</summary>
public static class LeaseStop
{
    /// <summary>A shorter lease needs all of its time to outlast a leader election, so it ends without a stop signal.</summary>
    private const int MinTtlMs = 12_000;

    /// <summary>The signal comes at least this early, even if the process has a shorter grace period.</summary>
    private const int MinLeadMs = 2_000;

    /// <summary>
    /// Returns the time of the stop signal, or null if the lease is too short for one. The process gets its grace period, up to a
    /// quarter of the lease.
    /// </summary>
    public static long? SignalAtMs(long endMs, long ttlMs, int graceMs) =>
        ttlMs < MinTtlMs ? null : endMs - Math.Clamp(graceMs, MinLeadMs, ttlMs / 4);
}
