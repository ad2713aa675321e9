using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Alerts;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Receivers;
using Pryvd.Notify;
using Pryvd.Sessions;
using Pryvd.Tests.Commands;

namespace Pryvd.Tests.Notify;

/// <summary>
/// Does what the leader does with a cluster state as time passes: collects the alerts, records incidents with the real command,
/// and schedules the notifications of one receiver.
/// </summary>
internal sealed class AlertRig
{
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    private readonly MemoryRecords _records = new();
    private AlertTracker _tracker = new();
    private FailoverTracker _failovers = new();
    private NotificationScheduler _scheduler = new(NotificationState.Initial("ops"), []);
    private LeaderOutage? _leaderless;

    public AlertRig(ClusterState cluster)
    {
        Cluster = cluster;
        _records.Apply(Make.Bootstrap());
        if (cluster.Incidents.Count > 0)
        {
            Apply(new RecordIncidents { Put = { cluster.Incidents.Values.Select(item => IncidentCommand.ToRecord(item)) } });
        }
    }

    /// <summary>What the node of db/0 knows besides the state, if nothing is wrong.</summary>
    public static LocalNodeState HealthyFacts =>
        new(
            new NodeId("id-n1"),
            new Pryv.V1.StatusReply
            {
                Node = "leader",
                Quorum = true,
                Timing = new Pryv.V1.Timing(),
            },
            Configuration.Empty,
            new DiskTrust()
        );

    public LocalNodeState Facts { get; set; } = HealthyFacts;

    /// <summary>The state without the incidents, which the rig keeps itself.</summary>
    public ClusterState Cluster { get; set; }

    /// <summary>The transitions of every node, the newest first.</summary>
    public IReadOnlyList<NodeTransition> NodeHistory { get; set; } = [];

    public long NowMs { get; private set; } = Make.StartMs;

    public List<Notification> Sent { get; } = [];

    public long Writes => _records.Applied.Value - 1;

    public ClusterState State => Cluster with { Incidents = _records.State.Incidents, TimeMs = NowMs };

    public IReadOnlyList<Notice> Active =>
        Incidents.Active(
            State,
            NodeAlerts
                .Collect(State, NowMs, new NodeDowntime(State, _ => NodeHistory), Facts)
                .Concat(NodeConditionAlerts.Collect(State, new NodeId("elsewhere"), own: null))
        );

    public IEnumerable<Incident> Unseen => Incidents.Ended(State, Active).Where(item => Incidents.IsUnseen(item, NowMs));

    public bool IsReceiverDown { get; set; }

    /// <summary>Moves the time forward without a leader that looks at the alerts.</summary>
    public void Skip(TimeSpan time) => NowMs += (long)time.TotalMilliseconds;

    /// <summary>Moves the time forward without a leader, and then elects one that has noticed the outage.</summary>
    public void SkipWithoutLeader(TimeSpan time)
    {
        var sinceMs = NowMs;
        Skip(time);
        ChangeLeader();
        _leaderless = new LeaderOutage(sinceMs, NowMs);
    }

    public void Run(TimeSpan time)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Step)
        {
            Skip(Step);
            var at = TimeSpan.FromMilliseconds(NowMs);
            _tracker.Update(Active, at);
            Send(at);
            var failovers = _failovers.Update(State, new NodeDowntime(State, _ => NodeHistory), _tracker.Periods.Debounce, NowMs);
            if (IncidentPlanner.Plan(State, _tracker, NowMs, _leaderless, failovers) is { } command)
            {
                Apply(command);
            }
        }
    }

    public void ChangeLeader()
    {
        (_tracker, _scheduler) = (new AlertTracker(), new NotificationScheduler(_scheduler.Current, State.Incidents.Values));
        (_leaderless, _failovers) = (null, new FailoverTracker());
    }

    /// <summary>Returns the number of incidents that were acknowledged.</summary>
    public int Acknowledge(params string[] names)
    {
        var incidents = IncidentPlanner.ToAcknowledge(State, Active, names, NowMs);
        Apply(new RecordIncidents { Put = { incidents.Select(item => IncidentCommand.ToRecord(item, acknowledge: true)) } });
        return incidents.Count;
    }

    private void Apply(RecordIncidents command) =>
        Assert.Equal(ReplyCodes.Ok, _records.Apply(Make.Envelope(envelope => envelope.RecordIncidents = command).At(NowMs)).Code);

    private void Send(TimeSpan at)
    {
        _scheduler.AddLeaderOutages(State.Incidents.Values, _ => true);
        _scheduler.SetFailovers(State, sinceMs: 0, _ => true, _ => false);
        if (_scheduler.Next("prod", _tracker, _ => true, _ => false, at, NowMs) is not { } notification)
        {
            return;
        }

        if (IsReceiverDown)
        {
            _scheduler.OnFailed("the receiver is down", at);
            return;
        }

        Sent.Add(notification);
        _scheduler.OnSent(notification, NowMs);
    }
}
