using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>
/// Keeps the lease duration of each instance in line with its failover delay, and lifts the lease while no standby can take over.
/// </summary>
internal static class LongLeasePlanner
{
    private const int MaxPerCommand = 1_000;

    /// <summary>Most standbys catch up sooner, and the return of the lease would delay that by seconds.</summary>
    private const int LiftDelayMs = 5_000;

    /// <summary>Returns the changes that are due, or null if there are none.</summary>
    public static SetLongLeases? Plan(PlanInput input)
    {
        var changes = input.Running.Assignments.All.Select(assignment => FindChange(input, assignment)).OfType<LongLeaseRecord>();
        var command = new SetLongLeases { Leases = { changes.Take(MaxPerCommand) } };
        return command.Leases.Count > 0 ? command : null;
    }

    /// <summary>
    /// Returns the instances whose lifted leases count as ended. Time never ends those, so the rules for an instance without a
    /// lease apply: its node has confirmed the stop, or was removed.
    /// </summary>
    public static IEnumerable<InstanceId> FindEnded(PlanInput input) =>
        from assignment in input.Running.Assignments.All
        where assignment.LongLease.IsLifted
        where
            !assignment.IsLeased
            || input.IsStopped(assignment)
            || input.State.Nodes.Find(assignment.Node) is null or { IsRemoved: true }
        select assignment.Instance;

    private static long TtlMsOf(PlanInput input, Assignment assignment)
    {
        if (assignment is not { IsLeased: true, Spec.Home: HomePolicy.Standby })
        {
            return 0;
        }

        return MustLift(input, assignment)
            ? LongLease.Lifted
            : (long)HealthTiming.LeaseWithin(Standbys.ShortestFailoverDelay(input.State, assignment)).TotalMilliseconds;
    }

    private static bool MustLift(PlanInput input, Assignment assignment)
    {
        var (state, sync) = (input.State, assignment.History.Sync);
        if (
            !assignment.Wanted
            || sync is not { IsMirrored: true, AwaitsLease: false }
            || !StandbyLoss.NeedsDecision(state, assignment)
            || state.Cluster is not { ClusterVersion: >= FeatureVersions.LiftedLeases }
        )
        {
            return false;
        }

        if (assignment.LongLease.TtlMs == LongLease.Lifted)
        {
            return true;
        }

        return input.Running.StatusOf(assignment) is { } status
            && input.TimeMs - state.PastMs(Math.Max(sync.BehindMs, status.SinceMs)) >= LiftDelayMs
            && !FailoverJob.IsUnderWay(state, assignment);
    }

    private static LongLeaseRecord? FindChange(PlanInput input, Assignment assignment)
    {
        var (current, ttlMs) = (assignment.LongLease, TtlMsOf(input, assignment));

        // The record of a silent node's instance stays as it is, because it tells how long that node may have accepted writes.
        if ((current.TtlMs == ttlMs && current.MaxTtlMs == ttlMs) || !IsReporting(input, assignment))
        {
            return null;
        }

        if (current.TtlMs != ttlMs)
        {
            return CreateRecord(assignment, ttlMs, Math.Max(ttlMs, current.MaxTtlMs));
        }

        var longest = current.Ttl > input.Timing.MaxLease ? current.Ttl : input.Timing.MaxLease;
        var hasLongerLease = input.Leases.EndOf(assignment.Instance) > input.Now + HealthTiming.WaitFor(longest);
        return hasLongerLease ? null : CreateRecord(assignment, ttlMs, ttlMs);
    }

    private static bool IsReporting(PlanInput input, Assignment assignment) =>
        input.View.Find(assignment.Node) is not null && input.View.SilenceOf(assignment.Node, input.Now) < input.Timing.Suspect;

    private static LongLeaseRecord CreateRecord(Assignment assignment, long ttlMs, long maxTtlMs) =>
        new()
        {
            Component = assignment.Instance.Component,
            Ordinal = assignment.Instance.Number,
            TtlMs = (int)ttlMs,
            MaxTtlMs = (int)maxTtlMs,
            BasedOn = assignment.LongLease.ChangedIndex,
        };
}
