using Pryv.V1;
using Pryvd.Agent.Images;
using Pryvd.Alerts;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Operations;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;
using Member = Pryv.Consensus.Membership.Member;

namespace Pryvd.Api;

/// <summary>Builds the status reply from local knowledge, without waiting for other nodes.</summary>
internal static class NodeStatus
{
    private const int MaxEnded = 10;

    private static readonly TimeSpan MaxLeaderSilence = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long an observer node may go without an update from the leader. This is longer than for Raft members, because updates
    /// may pass through several nodes, and each forwards them only once a second.
    /// </summary>
    private static readonly TimeSpan MaxLeaderSilenceOnObserver = TimeSpan.FromSeconds(5);

    private static readonly int[] ElectionSteps = [500, 1_000, 2_000, 5_000, 10_000, (int)SettingRule.ElectionMs.Maximum];

    /// <param name="allAlerts">True to list many more alerts of each kind, and all incidents that have ended.</param>
    public static StatusReply Create(NodeHost host, bool allAlerts = false, Visibility? sees = null)
    {
        sees ??= Visibility.Everything;
        var reply = BaseStatus(host);
        var active = Notices(host, reply);
        var visible = active.Select(sees.Alert).OfType<Notice>();
        var notices = allAlerts ? [.. visible.Take(Incident.MaxCount)] : AlertSummary.Limit(visible);
        reply.Notices.AddRange(notices.Select(notice => notice.Text));
        reply.Outages.AddRange(notices.Where(notice => notice.IsOutage).Select(notice => notice.Text));
        reply.Needs.AddRange(notices.Select(AlertMessages.ToProto));
        if (host is { Phase: NodePhase.Running, Session: { } session })
        {
            var state = session.Store.Read().State;
            var ended = Incidents
                .Ended(state, active)
                .Where(item => item.ToNotice() is { } notice && ReferenceEquals(sees.Alert(notice), notice));
            var shown = allAlerts
                ? ended
                : ended
                    .Where(item => Incidents.IsUnseen(item, session.Time.NowMs))
                    .GroupBy(item => item.IsFailover)
                    .SelectMany(same => same.Take(MaxEnded));
            reply.Ended.AddRange(shown.Select(item => AlertMessages.ToProto(state, item)).OfType<Need>());
        }

        if (!sees.Cluster)
        {
            reply.Backups = reply.WaitsFor = "";
        }

        return reply;
    }

    /// <summary>Returns all active alerts, the worst first, without the count limit of the status reply.</summary>
    public static IReadOnlyList<Notice> Notices(NodeHost host) => Notices(host, BaseStatus(host));

    private static IReadOnlyList<Notice> Notices(NodeHost host, StatusReply reply)
    {
        if (host.Session is not { } session)
        {
            return [];
        }

        var state = session.Store.Read().State;
        var conditions = NodeConditionAlerts
            .Collect(state, new NodeId(session.NodeId), host.Condition)
            .Concat(host.Phase == NodePhase.Running ? NodeAlerts.Collect(session, reply) : []);
        return [.. Incidents.Active(state, conditions).Select(notice => notice.WithNames(state))];
    }

    private static StatusReply BaseStatus(NodeHost host)
    {
        var reply = new StatusReply
        {
            State = host.Phase.ToString().ToLowerInvariant(),
            Node = host.Options.Name,
            Version = LocalNodeInfo.Version,
            Problem = host.Error,
            Epoch = host.EndedEpoch?.Value ?? 0,
            Info = new ReadInfo { Stale = true, AgeMs = -1 },
            DataFolder = Path.GetFullPath(host.Folder.Path),
            ContainerEngine = new NodeImages(host.Options.ContainerEngine).Engine.Path,
        };
        if (host.Identity is { } identity)
        {
            (reply.Cluster, reply.ClusterId, reply.NodeId) = (
                identity.Cluster.ClusterName,
                identity.Cluster.ClusterId,
                identity.Cluster.NodeId
            );
            reply.Node = identity.Cluster.NodeName;
        }

        if (host.Session is { } session)
        {
            Fill(reply, session, host.Phase == NodePhase.Running, host.Condition);
            reply.RecoveryPublicKey = session.Store.Read().State.Cluster?.RecoveryPublicKey ?? reply.RecoveryPublicKey;
        }

        return reply;
    }

    public static IEnumerable<Pryv.V1.Member> Members(ClusterSession session)
    {
        var state = session.Store.Read().State;
        return session.Configuration.All.Select(m => MemberOf(m, session, state)).OrderBy(m => m.Name, StringComparer.Ordinal);
    }

    private static void Fill(StatusReply reply, ClusterSession session, bool isRunning, NodeCondition? condition)
    {
        var state = session.Store.Read().State;
        reply.Role = RoleOf(session);
        reply.Leader = isRunning ? LeaderOf(session) : "";
        reply.Term = session.Term.Value;
        reply.Quorum = isRunning && HasQuorum(session);
        reply.Denial = isRunning && !reply.Quorum ? session.Notices.Denial ?? "" : "";
        reply.CutOff =
            isRunning && !reply.Quorum && session.Notices.UnheardLeader is { } leader
                ? $"The cluster has a leader at {leader}, but its connections do not reach this node at {session.Context.Own.Current}. "
                    + "Check this machine's firewall and its setting 'advertise'."
                : "";
        reply.WaitsFor =
            isRunning && !reply.Quorum
                ? Members(state, session)
                    .Select(node => node.Condition)
                    .Prepend(condition)
                    .FirstOrDefault(reported => reported is { PreventsLeading: true })
                    ?.Text
                    ?? ""
                : "";
        (reply.CommitIndex, reply.AppliedIndex) = (session.Commit.Value, session.Store.Applied.Value);
        reply.Epoch = session.Epoch.Value;
        reply.ClusterVersion = state.Cluster?.ClusterVersion ?? 0;
        reply.SupportedVersion = state.Nodes.Active.Select(node => node.CommandVersion).DefaultIfEmpty().Min();
        reply.Members.AddRange(Members(session));
        reply.Observers = state.Nodes.Active.Count(n => n.Member.IsNone);
        reply.Upstream = UpstreamOf(session);
        reply.Info.AppliedIndex = session.Store.Applied.Value;
        reply.Info.AgeMs = (long?)session.Age?.TotalMilliseconds ?? -1;
        reply.Timing = TimingOf(session as MemberSession, state.Settings);
        reply.Backups = BackupsOf(state);
    }

    private static string BackupsOf(ClusterState state)
    {
        var all = BackupJob.Everything(state).ToList();
        if (BackupSettings.From(state.Vars).To.Length > 0)
        {
            return BackupSchedule.Summary(state, all);
        }

        return all.Count > 1 ? "NONE; 'pryvd backup setup LOCATION' enables nightly backups" : "";
    }

    private static IEnumerable<Model.Node> Members(ClusterState state, ClusterSession session) =>
        session.Configuration.Voters.Select(member => state.Nodes.Find(new NodeId(member.Node))).OfType<Model.Node>();

    public static string RoleOf(ClusterSession session) =>
        session is MemberSession member
            ? member.Configuration.Find(member.LogIdentity.Member)?.Role.ToString().ToLowerInvariant() ?? "learner"
            : "observer";

    public static string LeaderOf(ClusterSession session) =>
        session switch
        {
            MemberSession member => member.NameOf(member.Runner.Status.Leader),
            { Leader: { } leader } => session.NameOfNode(leader.Node),
            _ => "",
        };

    /// <summary>
    /// Describes the node from which this observer replicates. The name is empty while disconnected. Returns null if this node is
    /// not an observer.
    /// </summary>
    private static Upstream? UpstreamOf(ClusterSession session) =>
        session is not ObserverSession observer
            ? null
            : new Upstream
            {
                Name = observer is { IsAttached: true, Upstream: { } upstream } ? session.NameOfNode(upstream.Node.Node) : "",
                Address = observer is { IsAttached: true, Upstream: { } at } ? at.Node.Address : "",
                Depth = observer.Depth ?? 0,
                Behind = observer.Commit - observer.Store.Applied,
            };

    /// <summary>
    /// Whether the cluster has a quorum. The leader knows this directly; other nodes check how recently they heard from the
    /// leader.
    /// </summary>
    public static bool HasQuorum(ClusterSession session) =>
        session.Leads
        || (
            session.Leader is not null
            && session.LeaderSilence < (session is ObserverSession ? MaxLeaderSilenceOnObserver : MaxLeaderSilence)
        );

    private static Pryv.V1.Member MemberOf(Member member, ClusterSession session, ClusterState state)
    {
        var node = state.Nodes.Find(new NodeId(member.Node));
        var status = (session as MemberSession)?.Runner.Status;
        var progress = status?.Members.FirstOrDefault(p => p.Id == member.Id);
        return new Pryv.V1.Member
        {
            Name = node?.Name ?? member.Node,
            Id = member.Node,
            Address = member.Address,
            Role = member.Role.ToString().ToLowerInvariant(),
            State = node?.State.Word() ?? "",
            Leader = status is null ? member.Node == session.Leader?.Node : member.Id == status.Leader,
            Member_ = member.Id.ToString(),
            MatchIndex = progress?.Match.Value ?? -1,
            LastContactMs =
                progress is { EverHeard: true } || member.Id == status?.Self && progress is not null
                    ? progress.SilentTicks * 10
                    : -1,
            Datacenter = node?.Datacenter ?? "",
            Version = node is null ? "" : CommandVersions.ReleaseOf(node),

            // A follower does not show connection errors to other nodes while the cluster has a quorum. Followers normally do not
            // contact each other, so the errors may be outdated.
            Problem = session.Leads || !HasQuorum(session) ? session.Notices.ReasonFor(member.Node) : "",
        };
    }

    private static Timing TimingOf(MemberSession? session, Settings settings)
    {
        var roundTrip = session?.Runner.RoundTripSamples.Percentile(0.99) ?? 0;
        var flush = session?.Runner.FlushSamples.Percentile(0.99) ?? 0;
        return new Timing
        {
            HeartbeatMs = settings.HeartbeatMs,
            ElectionMinMs = settings.ElectionMs,
            ElectionMaxMs = 2 * settings.ElectionMs,
            MeasuredRoundTripP99Ms = (int)Math.Ceiling(roundTrip),
            MeasuredFlushP99Ms = (int)Math.Ceiling(flush),
            RecommendedElectionMinMs = RecommendedElection(
                settings.ElectionMs,
                (session?.Runner.RoundTripSamples.Lasting() ?? 0) + (session?.Runner.FlushSamples.Lasting() ?? 0)
            ),
        };
    }

    /// <summary>
    /// Recommends an election timeout of ten times the replication latency. The value is rounded up to a fixed step, so that the
    /// advice is stable.
    /// </summary>
    /// <param name="currentMs">The current timeout, which is returned if it is sufficient.</param>
    /// <param name="entryMs">
    /// The time to replicate one log entry, which is one network round trip plus one disk flush. This is the sustained 99th
    /// percentile.
    /// </param>
    internal static int RecommendedElection(int currentMs, double entryMs) =>
        10 * entryMs <= currentMs
            ? currentMs
            : ElectionSteps.FirstOrDefault(step => step > currentMs && step >= 10 * entryMs, ElectionSteps[^1]);
}
