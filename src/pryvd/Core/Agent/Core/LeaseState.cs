namespace Pryvd.Agent.Core;

/// <summary>
/// The leases of one instance, with times on CLOCK_BOOTTIME. An expiry is first granted by the leader, then requested from the
/// driver, and then listed by it. It counts in <see cref="EndMs"/> until a later listing shows that it is gone.
/// </summary>
internal sealed record LeaseState(
    GrantedLease? Granted,
    InheritedLease? Inherited,
    long RequestedEndMs,
    long ListedEndMs,
    long? ShortenedAtMs
)
{
    public static readonly LeaseState None = new(null, null, 0, 0, null);

    public GrantedLease? Granted { get; private init; } = Granted;

    /// <summary>A lease from before this node was reinstalled. The instance may still be running undetected under it.</summary>
    public InheritedLease? Inherited { get; private init; } = Inherited;

    /// <summary>The latest expiry sent to the driver since the last listing began. The call may still be in flight.</summary>
    public long RequestedEndMs { get; private init; } = RequestedEndMs;

    /// <summary>The latest expiry in the driver's last listing, or that the listing in progress may show.</summary>
    public long ListedEndMs { get; private init; } = ListedEndMs;

    /// <summary>When the driver was last asked to shorten a lease.</summary>
    public long? ShortenedAtMs { get; private init; } = ShortenedAtMs;

    public long EndMs =>
        Math.Max(Math.Max(RequestedEndMs, ListedEndMs), Math.Max(Granted?.EndBootMs ?? 0, Inherited?.EndBootMs ?? 0));

    public GrantedLease? GrantedFor(AssignmentStamp stamp) => Granted?.Stamp == stamp ? Granted : null;

    public LeaseState Grant(GrantedLease? lease) => this with { Granted = lease };

    public LeaseState Release() => this with { Granted = null };

    public LeaseState Inherit(InheritedLease? lease) => this with { Inherited = lease };

    public LeaseState Requested(long endMs) => this with { RequestedEndMs = Math.Max(RequestedEndMs, endMs) };

    /// <summary>A process starts only after the inherited lease has expired.</summary>
    public LeaseState RunStarted() => Requested(Granted?.EndBootMs ?? 0) with { Inherited = null };

    /// <summary>The listing reflects all requests so far, so its result replaces them.</summary>
    public LeaseState ListingStarted() => this with { ListedEndMs = Math.Max(ListedEndMs, RequestedEndMs), RequestedEndMs = 0 };

    public LeaseState Listed(long endMs) => this with { ListedEndMs = endMs };

    public LeaseState Shortened(long previousEndMs, long? nowMs) => Requested(previousEndMs) with { ShortenedAtMs = nowMs };
}
