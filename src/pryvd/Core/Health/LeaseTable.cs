using System.Collections.Immutable;
using Pryvd.Model.Components;

namespace Pryvd.Health;

/// <summary>
/// The leases that this leader has granted. An instance is not reassigned while its lease may be valid (invariant 7 in
/// docs/promises.md). This leader does not know the leases that previous leaders granted. They are treated as expired once this
/// node has been leader for the maximum lease duration.
/// </summary>
public sealed record LeaseTable
{
    private LeaseTable(TimeSpan ledSince) => LedSince = ledSince;

    /// <summary>When this leader committed the first log entry of its term.</summary>
    public TimeSpan LedSince { get; }

    private ImmutableDictionary<InstanceId, Lease> Leases { get; init; } = ImmutableDictionary<InstanceId, Lease>.Empty;

    public static LeaseTable Create(TimeSpan now) => new(now);

    public Lease? Find(InstanceId instance) => Leases.GetValueOrDefault(instance);

    public int Count => Leases.Count;

    /// <summary>
    /// Grants a lease that was requested in a node report received at <paramref name="receivedAt"/>. An existing lease is never
    /// shortened.
    /// </summary>
    public LeaseTable Grant(Claim claim, NodeReport report, TimeSpan receivedAt, TimeSpan ttl)
    {
        var until = receivedAt + HealthTiming.WaitFor(ttl);
        var before = Find(claim.Instance);
        var lease = new Lease(
            claim.Generation,
            report.Run,
            report.Sequence,
            before is null || until > before.Until ? until : before.Until
        );
        return this with { Leases = Leases.SetItem(claim.Instance, lease) };
    }

    /// <summary>
    /// Shortens a node's leases to the remaining time that it reports after a planned daemon stop. The report must come from the
    /// daemon process that holds the lease, and be sent after the latest renewal arrived.
    /// </summary>
    public LeaseTable Shorten(NodeReport report, TimeSpan receivedAt)
    {
        var shorter = report
            .Claims.Where(claim =>
                claim.Remaining is { } remaining
                && Find(claim.Instance) is { } lease
                && lease.Generation == claim.Generation
                && lease.Run == report.Run
                && lease.Sequence < report.Sequence
                && receivedAt + HealthTiming.WaitFor(remaining) < lease.Until
            )
            .Select(claim =>
                KeyValuePair.Create(
                    claim.Instance,
                    Find(claim.Instance)! with
                    {
                        Until = receivedAt + HealthTiming.WaitFor(claim.Remaining!.Value),
                    }
                )
            )
            .ToList();
        return shorter.Count == 0 ? this : this with { Leases = Leases.SetItems(shorter) };
    }

    /// <summary>
    /// Releases the leases that a node no longer asks for, because the instance was stopped or the machine is shutting down. The
    /// node's report must be newer than the lease and come from the daemon process that received the lease.
    /// </summary>
    public LeaseTable Release(NodeReport report, AssignmentTable assignments)
    {
        var claimed = report.Claims.Select(claim => claim.Instance).ToHashSet();
        var released = assignments
            .On(report.Node)
            .Where(assignment =>
                (report.MachineEnds || (!assignment.Wanted && report.Applied >= assignment.Changed.Value))
                && !claimed.Contains(assignment.Instance)
                && Find(assignment.Instance) is { } lease
                && lease.Run == report.Run
                && lease.Sequence < report.Sequence
            );
        return this with { Leases = Leases.RemoveRange(released.Select(assignment => assignment.Instance)) };
    }

    /// <summary>Whether every lease for the instance has certainly expired.</summary>
    /// <param name="grace">
    /// The extra time before failover that the instance's node was given for a planned stop. A previous leader may have extended
    /// the lease by this much.
    /// </param>
    /// <param name="freshAsOf">
    /// The time up to which the cluster state is known to be current: it includes everything that was committed before this time.
    /// </param>
    public bool HasExpired(InstanceId instance, HealthTiming timing, TimeSpan grace, TimeSpan freshAsOf) =>
        freshAsOf >= LedSince + HealthTiming.WaitFor(timing.MaxLease + grace)
        && (Find(instance) is not { } lease || freshAsOf >= lease.Until);

    /// <summary>Removes expired leases.</summary>
    public LeaseTable Prune(TimeSpan freshAsOf) =>
        this with
        {
            Leases = Leases.RemoveRange(Leases.Where(item => item.Value.Until <= freshAsOf).Select(item => item.Key)),
        };
}

/// <param name="Run">Id of the daemon process that last received the lease.</param>
/// <param name="Sequence">Sequence number of the report that last renewed the lease.</param>
/// <param name="Until">When the lease expires, on the leader's clock.</param>
public sealed record Lease(long Generation, string Run, long Sequence, TimeSpan Until);

/// <summary>A node's request for a lease on an instance that the node runs or wants to start.</summary>
/// <param name="Remaining">
/// How long the instance can still run under its existing lease, measured from when the report was sent. Null if the node does
/// not know.
/// </param>
public sealed record Claim(InstanceId Instance, long Generation, TimeSpan? Remaining = null);
