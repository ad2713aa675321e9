using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Pryvd.Notify;

/// <summary>
/// Follows failovers until their outcome is known. A failover to a standby has a job. The promotion of a replica has none, so this
/// leader compares each state with the previous one.
/// </summary>
internal sealed class FailoverTracker
{
    /// <summary>An older failover is no news, for example after an upgrade.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromHours(2);

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    private readonly List<FailoverRecord> _promotions = [];

    /// <summary>The keys of the reports that were recorded. The cluster deletes some early if there are very many.</summary>
    private readonly HashSet<string> _recorded = new(StringComparer.Ordinal);

    private ClusterState? _previous;

    /// <summary>Returns the reports that are complete and not recorded yet.</summary>
    /// <param name="maxWait">How long a report waits for the instance to be protected again.</param>
    public List<Incident> Update(ClusterState state, NodeDowntime downtime, TimeSpan maxWait, long nowMs)
    {
        if (_previous is { } previous && !ReferenceEquals(previous.Running.Assignments, state.Running.Assignments))
        {
            _promotions.AddRange(Promotions(previous, state));
        }

        _previous = state;
        _recorded.UnionWith(state.Incidents.Values.Where(incident => incident.IsFailover).Select(incident => incident.Key));
        _promotions.RemoveAll(failover => !IsNews(failover));
        for (var index = 0; index < _promotions.Count; index++)
        {
            _promotions[index] = WithServingTime(state, _promotions[index]);
        }

        var ended = state.Jobs.Values.Where(job => !job.IsOpen).Select(FailoverJob.FailoverOf).OfType<FailoverRecord>();
        var started = _promotions.Where(item => item.ServingMs is not null || nowMs - item.AtMs > StartTimeout.TotalMilliseconds);
        return
        [
            .. from failover in ended.Concat(started)
            where IsNews(failover)
            where
                nowMs - (failover.ServingMs ?? failover.AtMs) >= maxWait.TotalMilliseconds
                || FailoverReports.FindProtection(state, failover.Instance) is not null
            select FailoverReports.Create(state, failover, downtime, nowMs),
        ];

        bool IsNews(FailoverRecord failover) =>
            nowMs - failover.AtMs < MaxAge.TotalMilliseconds
            && state.Running.Components.ContainsKey(failover.Instance.Component)
            && !_recorded.Contains(FailoverReports.KeyOf(failover));
    }

    private static IEnumerable<FailoverRecord> Promotions(ClusterState previous, ClusterState state) =>
        from old in previous.Running.Assignments.All
        where old.Role == InstanceRole.Primary
        let primary = state.Running.Assignments.PrimaryOf(old.Instance)
        where primary is not null && primary.Instance != old.Instance
        let node = state.Nodes.Find(old.Node)
        let mayLose = state.Incidents.Values.Any(incident =>
            incident.Code == AlertCode.ReplicaPromoted.Name
            && incident.SinceMs >= previous.TimeMs
            && Notice.SubjectOf(incident.Key) == $"instance/{old.Instance.First}"
        )
        let cause = node switch
        {
            null or { IsRemoved: true } => "that node was removed",
            { State: NodeState.Dead } => $"{node.Name} had failed",
            _ when mayLose || old.StoppedAfterFailure || ReplicaLosses.IsFailedPrimary(previous, old) =>
                "the primary kept crashing or lost its data",
            _ => null,
        }
        where cause is not null
        select new FailoverRecord(
            old.Instance.First,
            node?.Name ?? old.Node.Value,
            state.Nodes.Find(primary.Node)?.Name ?? primary.Node.Value,
            state.TimeMs,
            cause,
            mayLose ? "Writes that had not reached that replica are lost" : "No commit is lost"
        );

    private static FailoverRecord WithServingTime(ClusterState state, FailoverRecord failover) =>
        failover.ServingMs is null
        && state.Running.Assignments.PrimaryOf(failover.Instance) is { } primary
        && state.Running.IsServing(primary)
            ? failover with
            {
                ServingMs = state.PastMs(state.Running.StatusOf(primary)!.SinceMs),
            }
            : failover;
}
