namespace Pryvd.Model.Components;

/// <summary>
/// The lease duration of an instance whose failover is delayed. It is replicated before such a lease is granted, so that every
/// later leader knows how long to wait. An instance without one gets the short lease that follows from the dead timeout.
/// </summary>
/// <param name="TtlMs">The duration of new leases.</param>
/// <param name="MaxTtlMs">The longest lease that may still be valid. It exceeds the duration after that was lowered.</param>
/// <param name="ChangedIndex">Log index of the last change. A change that was based on an earlier value is ignored.</param>
public readonly record struct LongLease(long TtlMs, long MaxTtlMs, long ChangedIndex)
{
    public TimeSpan Ttl => TimeSpan.FromMilliseconds(TtlMs);

    public TimeSpan MaxTtl => TimeSpan.FromMilliseconds(MaxTtlMs);
}
