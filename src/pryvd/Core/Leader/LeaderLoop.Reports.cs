using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Leader;

/// <summary>Handles node reports and grants leases in the replies (see invariant 7 in docs/contributing/promises.md).</summary>
public sealed partial class LeaderLoop
{
    /// <summary>With this many nodes, reports are so frequent that a later one can start the confirmation.</summary>
    private const int MinNodesToShareRounds = 100;

    /// <summary>In such a cluster, how long reports wait after a confirmation has begun. A tick does not wait.</summary>
    private static readonly TimeSpan SharedRoundInterval = TimeSpan.FromMilliseconds(40);

    /// <summary>
    /// Node reports that are answered only after a quorum confirms that this node is still the leader. One map is for the next
    /// confirmation, the other for the one in progress. Each holds at most one report per node.
    /// </summary>
    private readonly Dictionary<NodeId, PendingReport> _waiting = [];
    private readonly Dictionary<NodeId, PendingReport> _inRound = [];
    private long _lastRound;
    private TimeSpan _nextSharedRoundAt;
    private (long Number, TimeSpan BeganAt)? _round;

    private sealed record PendingReport(long Ticket, NodeReport Report, TimeSpan ReceivedAt);

    private void OnReported(LeaderEvent.Reported reported)
    {
        var error = !Leads ? "this node is not the leader" : Validate(reported.Report);
        if (error is not null)
        {
            _effects.Add(new LeaderEffect.Refuse(reported.Ticket, error));
            return;
        }

        var report = ReportReader.Read(reported.Report);
        Observe(report);
        QueueStatuses(report, ReportReader.ChangedStatuses(reported.Report, _state.Running));
        if (report.Stopping)
        {
            RequestGrace(report.Node);
        }

        if (report.Claims.Count == 0 && !report.Stopping)
        {
            _effects.Add(new LeaderEffect.Reply(reported.Ticket, Reply(report)));
            return;
        }

        RejectOlderReport(_waiting, report.Node);
        _waiting[report.Node] = new PendingReport(reported.Ticket, report, _now);
        StartRoundForReports();
    }

    private void StartRoundForReports()
    {
        if (_state.Nodes.Count < MinNodesToShareRounds || _now >= _nextSharedRoundAt)
        {
            StartRound(isNeeded: false);
        }
    }

    private string? Validate(AgentReport report)
    {
        if (_state.Nodes.Find(new NodeId(report.NodeId)) is not { IsRemoved: false } node)
        {
            return $"node {Clip.To(report.NodeId, Names.MaxName)} is unknown or was removed from the cluster";
        }

        return IsEvacuated(node.Id) ? $"the projects of node {node.Name} are failing over" : ReportReader.Validate(report);
    }

    private void Observe(NodeReport report)
    {
        var before = _view.Find(report.Node);
        _view = _view.Observe(report, _now, _applied.Value, Timing.Suspect);
        _leases = _leases
            .Release(report, _state.Running.Assignments)
            .Shorten(report, _now)
            .ShortenInherited(report, _state.Running.Assignments, _now)
            .ReleaseInherited(report, _state.Running.Assignments);
        _arePromiseGroupsDue |= _hasEndedPromiseGroup && report.Promiser?.Applied != before?.Promiser?.Applied;
        _isDirty |=
            _waits
            && (before is null || !before.IsEquivalentTo(_view.Find(report.Node)!) || _now - before.ReceivedAt >= Timing.Suspect);
    }

    private void QueueStatuses(NodeReport report, List<StatusRecord> news)
    {
        _pendingStatuses.Put(report.Node, news);

        // Run the planner right after recording a status that it must act on: a restart request, a port conflict, or any change
        // in a follower replica or a scheduled instance.
        _waits |= news.Any(status =>
            ReportReader.ReasonOf(status) is StatusReason.RestartAwaited or StatusReason.PortTaken
            || _state.Running.Assignments.Find(InstanceId.FromNumber(status.Component, status.Ordinal))
                is { Role: InstanceRole.Follower }
                    or { Spec.Schedule: not null }
        );
        ProposeStatuses();
    }

    /// <summary>
    /// Asks a quorum to confirm that this node is still the leader. Only one confirmation runs at a time. Its result may be used
    /// only to answer node reports that arrived before the confirmation started.
    /// </summary>
    private void StartRound(bool isNeeded)
    {
        if (_round is not null || !(isNeeded || _waiting.Count > 0))
        {
            return;
        }

        foreach (var (node, waiting) in _waiting.Where(item => !item.Value.Report.Stopping || HasGrace(item.Key)).ToList())
        {
            _waiting.Remove(node);
            _inRound[node] = waiting;
        }

        _round = (++_lastRound, _now);
        _nextSharedRoundAt = _now + SharedRoundInterval;
        _effects.Add(new LeaderEffect.Confirm(_lastRound));
    }

    private void OnConfirmed(LeaderEvent.Confirmed confirmed)
    {
        if (_round is not { } round || round.Number != confirmed.Round)
        {
            return;
        }

        _round = null;
        var reports = _inRound.Values.ToList();
        _inRound.Clear();
        if (!confirmed.Leads)
        {
            reports.ForEach(item =>
                _effects.Add(new LeaderEffect.Refuse(item.Ticket, "a quorum did not confirm that this node is the leader"))
            );
            return;
        }

        OnChanged(confirmed.State, confirmed.Applied);
        (_freshAsOf, _voters) = (round.BeganAt, confirmed.Voters);
        reports.ForEach(Answer);
        StartRoundForReports();
    }

    private void Answer(PendingReport waiting)
    {
        var grace = waiting.Report.Stopping
            ? TimeSpan.FromMilliseconds(_state.Running.Graces.GetValueOrDefault(waiting.Report.Node))
            : TimeSpan.Zero;
        if (grace > TimeSpan.Zero)
        {
            _graces[waiting.Report.Node] = (_now, _applied.Value);
        }

        var shortTtl = Timing.LeaseTtl + grace;
        var reply = Reply(waiting.Report);
        reply.Promisers = ListPromisers(waiting.Report.Node);
        var grants = new List<(Claim Claim, TimeSpan Ttl)>(waiting.Report.Claims.Count);
        foreach (var claim in waiting.Report.Claims)
        {
            if (_state.Running.Assignments.Find(claim.Instance) is not { } assignment)
            {
                continue;
            }

            if (IsValid(claim, assignment, waiting.Report.Node))
            {
                var ttl = assignment.LongLease.Ttl > shortTtl ? assignment.LongLease.Ttl : shortTtl;
                grants.Add((claim, ttl));
                reply.Leases.Add(ToGrant(claim, ttl));
            }

            if (assignment.Supersedes(waiting.Report.Node, claim.Generation))
            {
                reply.Revoked.Add(ToProto(claim));
            }
        }

        _leases = _leases.Grant(grants, waiting.Report, waiting.ReceivedAt);
        _effects.Add(new LeaderEffect.Reply(waiting.Ticket, reply));
    }

    private static LeaseGrant ToGrant(Claim claim, TimeSpan ttl) =>
        new()
        {
            Component = claim.Instance.Component,
            Ordinal = claim.Instance.Number,
            Generation = claim.Generation,
            TtlMs = (long)ttl.TotalMilliseconds,
        };

    private static LeaseClaim ToProto(Claim claim) =>
        new()
        {
            Component = claim.Instance.Component,
            Ordinal = claim.Instance.Number,
            Generation = claim.Generation,
        };

    /// <summary>
    /// Whether a node's lease request is valid. The instance must be assigned to that node, and no pending decision may be about
    /// to reassign it. A stopped instance gets no new lease after its last one has ended, because a job may be moving it.
    /// </summary>
    private bool IsValid(Claim claim, Assignment assignment, NodeId node) =>
        assignment.IsLeased
        && assignment.Node == node
        && assignment.Generation == claim.Generation
        && !_undecided.Contains(claim.Instance)
        && (assignment.Wanted || !Input!.HaveGrantsExpired(assignment));

    private AgentReportReply Reply(NodeReport report) =>
        new()
        {
            HomesMark = _view.Find(report.Node) is { Homes: { IsKnown: true } homes } ? homes.Hash : 0,
            IntervalMs = (int)Timing.ReportInterval.TotalMilliseconds,
            Epoch = _epoch.Value,
            Applied = _applied.Value,
            Routing = report.AwaitsRouting ? FindRoutingLag() : null,
        };

    private RoutingLag? FindRoutingLag() =>
        RoutingProgress.FindSlowest(_state, _view, Timing, _now) is { } slowest
            ? new RoutingLag { Node = slowest.Node.Name, Index = slowest.Index }
            : null;

    private void RejectOlderReport(Dictionary<NodeId, PendingReport> reports, NodeId node)
    {
        if (reports.Remove(node, out var older))
        {
            _effects.Add(new LeaderEffect.Refuse(older.Ticket, "a newer report from the node replaced this one"));
        }
    }

    private void ResetPendingWork(string reason)
    {
        foreach (var waiting in _waiting.Values.Concat(_inRound.Values))
        {
            _effects.Add(new LeaderEffect.Refuse(waiting.Ticket, reason));
        }

        _waiting.Clear();
        _inRound.Clear();
        _pendingStatuses.Clear();
        _verdicts.Clear();
        _steps.Clear();
        _jobs.Clear();
        _statusProposal = null;
        _graces.Clear();
        _graceProposals.Clear();
        _round = null;
    }
}
