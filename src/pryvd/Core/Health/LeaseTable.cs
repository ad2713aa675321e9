using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Health;

/// <summary>
/// The leases that this leader has granted. An instance is not reassigned while its lease may be valid (invariant 7 in
/// promises.md). This leader does not know the leases that previous leaders granted. They are treated as expired once this
/// node has been leader for the maximum lease duration. A report of the holder can end that wait for a long lease, and at a
/// shutdown.
/// </summary>
public sealed record LeaseTable
{
    private LeaseTable(TimeSpan ledSince) => LedSince = ledSince;

    /// <summary>When this leader committed the first log entry of its term.</summary>
    public TimeSpan LedSince { get; }

    private LeaseMap Leases { get; init; } = LeaseMap.Empty;

    /// <summary>When the long and extended leases of previous leaders expire at the latest.</summary>
    private ImmutableDictionary<InstanceId, TimeSpan> Inherited { get; init; } = ImmutableDictionary<InstanceId, TimeSpan>.Empty;

    /// <summary>The instances that are known to have no lease of a previous leader.</summary>
    private ImmutableHashSet<InstanceId> ReleasedByHolder { get; init; } = [];

    /// <summary>A log index in this leader's term.</summary>
    private long TermIndex { get; init; }

    public static LeaseTable Create(TimeSpan now) => new(now);

    /// <summary>Assumes that the previous leader has just granted the longest leases that the state allows.</summary>
    /// <param name="state">Includes everything that previous leaders have committed.</param>
    /// <param name="termIndex">A log index in this leader's term.</param>
    public LeaseTable Inherit(ClusterState state, long termIndex)
    {
        var shortTtl = HealthTiming.From(state).MaxLease;
        var inherited = Inherited.ToBuilder();
        foreach (var assignment in state.Running.Assignments.All.Where(assignment => assignment.IsLeased))
        {
            var extendedTtl = shortTtl + TimeSpan.FromMilliseconds(state.Running.Graces.GetValueOrDefault(assignment.Node));
            var ttl = Max(assignment.LongLease.MaxTtl, extendedTtl);
            if (ttl > shortTtl)
            {
                inherited[assignment.Instance] = LedSince + HealthTiming.WaitFor(ttl);
            }
        }

        return this with
        {
            Inherited = inherited.ToImmutable(),
            TermIndex = termIndex,
        };
    }

    /// <summary>
    /// Shortens inherited leases to what their holder reports. The holder must have applied an entry of this leader's term, which
    /// proves that no previous leader can answer this report or a later one.
    /// </summary>
    public LeaseTable ShortenInherited(NodeReport report, AssignmentTable assignments, TimeSpan receivedAt)
    {
        if (Inherited.IsEmpty || report.Applied < TermIndex)
        {
            return this;
        }

        var claims = report.Claims.ToLookup(claim => claim.Instance);
        var inherited = Inherited;
        foreach (var assignment in assignments.On(report.Node).Where(assignment => Inherited.ContainsKey(assignment.Instance)))
        {
            var claim = claims[assignment.Instance].FirstOrDefault();
            if (claim is null && IsToldToStop(assignment, report))
            {
                inherited = inherited.Remove(assignment.Instance);
            }
            else if (claim is { Bound: { } remaining } && claim.Generation == assignment.Generation)
            {
                var until = receivedAt + HealthTiming.WaitFor(remaining);
                inherited = until < inherited[assignment.Instance] ? inherited.SetItem(assignment.Instance, until) : inherited;
            }
        }

        return this with
        {
            Inherited = inherited,
        };
    }

    /// <summary>
    /// Ends the wait for a previous leader's leases on the instances that a shutdown has stopped. A leader hands over before its
    /// machine shuts down, so this is the usual start of a term. The same proof is needed as in <see cref="ShortenInherited"/>.
    /// </summary>
    internal LeaseTable ReleaseInherited(NodeReport report, AssignmentTable assignments)
    {
        if (!report.MachineEnds || report.Applied < TermIndex)
        {
            return this;
        }

        // A daemon that has not listed its processes yet claims only the instances that it knows to be wanted.
        var stopped = assignments
            .On(report.Node)
            .Where(assignment => assignment.Wanted && report.Applied >= assignment.Changed.Value)
            .Select(assignment => assignment.Instance)
            .Except(report.Claims.Select(claim => claim.Instance));
        return this with { ReleasedByHolder = ReleasedByHolder.Union(stopped) };
    }

    /// <summary>Returns when the instance's granted and inherited leases expire, or zero if the table has none.</summary>
    public TimeSpan EndOf(InstanceId instance) =>
        Max(Find(instance)?.Until ?? TimeSpan.Zero, Inherited.GetValueOrDefault(instance));

    public Lease? Find(InstanceId instance) => Leases.Find(instance);

    public int Count => Leases.Count;

    /// <summary>Returns when the first of the granted leases expires, or null if there are none.</summary>
    public TimeSpan? FindFirstEnd() => Count == 0 ? null : Leases.All.Min(item => item.Value.Until);

    /// <summary>
    /// Grants a lease that was requested in a node report received at <paramref name="receivedAt"/>. An existing lease is never
    /// shortened.
    /// </summary>
    public LeaseTable Grant(Claim claim, NodeReport report, TimeSpan receivedAt, TimeSpan ttl) =>
        Grant([(claim, ttl)], report, receivedAt);

    /// <summary>Grants several leases of one report. A claim that is listed twice must have the same duration.</summary>
    public LeaseTable Grant(IEnumerable<(Claim Claim, TimeSpan Ttl)> grants, NodeReport report, TimeSpan receivedAt)
    {
        var find = Leases.LookupFor(report.Node);
        return this with { Leases = Leases.Set(report.Node, grants.Select(grant => Renew(grant.Claim, grant.Ttl))) };

        (InstanceId, Lease) Renew(Claim claim, TimeSpan ttl)
        {
            var until = Max(receivedAt + HealthTiming.WaitFor(ttl), find(claim.Instance)?.Until ?? TimeSpan.MinValue);
            return (claim.Instance, new Lease(claim.Generation, report.Run, report.Sequence, until));
        }
    }

    /// <summary>
    /// Shortens a node's leases to the remaining time that it reports. The report must come from the
    /// daemon process that holds the lease, and be sent after the latest renewal arrived.
    /// </summary>
    public LeaseTable Shorten(NodeReport report, TimeSpan receivedAt)
    {
        var find = Leases.LookupFor(report.Node);
        var shorter = report
            .Claims.Where(claim =>
                claim.Bound is { } remaining
                && find(claim.Instance) is { } lease
                && lease.Generation == claim.Generation
                && lease.Run == report.Run
                && lease.Sequence < report.Sequence
                && receivedAt + HealthTiming.WaitFor(remaining) < lease.Until
            )
            .Select(claim =>
                (claim.Instance, find(claim.Instance)! with { Until = receivedAt + HealthTiming.WaitFor(claim.Remaining!.Value) })
            );
        return this with { Leases = Leases.Set(report.Node, shorter) };
    }

    /// <summary>
    /// Releases the leases that a node no longer asks for, because the instance was stopped or the machine is shutting down. The
    /// node's report must be newer than the lease and come from the daemon process that received the lease.
    /// </summary>
    public LeaseTable Release(NodeReport report, AssignmentTable assignments)
    {
        var stopped = assignments.On(report.Node).Where(assignment => IsToldToStop(assignment, report)).ToList();
        if (stopped.Count == 0)
        {
            return this;
        }

        var released = stopped
            .Select(assignment => assignment.Instance)
            .Except(report.Claims.Select(claim => claim.Instance))
            .Where(instance => Find(instance) is { } lease && lease.Run == report.Run && lease.Sequence < report.Sequence);
        return this with { Leases = Leases.Remove(released) };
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
        (freshAsOf >= LedSince + HealthTiming.WaitFor(timing.MaxLease + grace) || ReleasedByHolder.Contains(instance))
        && freshAsOf >= EndOf(instance);

    /// <summary>Removes the granted and inherited leases of instances that are known to have stopped.</summary>
    internal LeaseTable End(IReadOnlyCollection<InstanceId> instances) =>
        this with
        {
            Leases = Leases.Remove(instances),
            Inherited = Inherited.RemoveRange(instances),
        };

    /// <summary>Removes expired leases.</summary>
    public LeaseTable Prune(TimeSpan freshAsOf) =>
        this with
        {
            Leases = Leases.Remove(Leases.All.Where(item => item.Value.Until <= freshAsOf).Select(item => item.Key)),
            Inherited = Inherited.RemoveRange(Inherited.Where(item => item.Value <= freshAsOf).Select(item => item.Key)),
        };

    private static bool IsToldToStop(Assignment assignment, NodeReport report) =>
        report.MachineEnds || (!assignment.Wanted && report.Applied >= assignment.Changed.Value);

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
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
public sealed record Claim(InstanceId Instance, long Generation, TimeSpan? Remaining = null)
{
    /// <summary>Reports are clamped to this time, which only an unlimited lease reaches.</summary>
    internal static readonly TimeSpan MaxRemaining = TimeSpan.FromHours(1);

    /// <summary>The time within which the lease is known to end, or null.</summary>
    internal TimeSpan? Bound => Remaining < MaxRemaining ? Remaining : null;
}
