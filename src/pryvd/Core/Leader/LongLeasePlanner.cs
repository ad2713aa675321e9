using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model.Components;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>Keeps the lease duration of each instance in line with its failover delay.</summary>
internal static class LongLeasePlanner
{
    private const int MaxPerCommand = 1_000;

    /// <summary>Returns the changes that are due, or null if there are none.</summary>
    public static SetLongLeases? Plan(PlanInput input)
    {
        var changes = input.Running.Assignments.All.Select(assignment => FindChange(input, assignment)).OfType<LongLeaseRecord>();
        var command = new SetLongLeases { Leases = { changes.Take(MaxPerCommand) } };
        return command.Leases.Count > 0 ? command : null;
    }

    private static LongLeaseRecord? FindChange(PlanInput input, Assignment assignment)
    {
        var current = assignment.LongLease;
        var ttlMs = assignment is { IsLeased: true, Spec.Home: HomePolicy.Standby }
            ? (long)HealthTiming.LeaseWithin(Standbys.ShortestFailoverDelay(input.State, assignment)).TotalMilliseconds
            : 0;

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
