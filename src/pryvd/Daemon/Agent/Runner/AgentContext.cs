using System.Collections.Concurrent;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Exec;
using Pryvd.Agent.Files;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Images;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Traffic;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Sessions;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Agent.Runner;

/// <summary>The dependencies that the agent needs to carry out the actions that its state machine requests.</summary>
internal sealed record AgentContext
{
    /// <summary>Returns the node's current description. This is a function because the node's address may change.</summary>
    public required Func<AgentSelf> GetSelf { get; init; }

    public AgentSelf Self => GetSelf();

    public required ClusterSession Session { get; init; }

    public required IDriver Driver { get; init; }

    /// <summary>Operators' exec sessions in instances on this node.</summary>
    public required ExecSessions ExecSessions { get; init; }

    public required Func<AgentContext, Assignment, Upgrades.IUpdatePoint> CreateUpdatePoint { get; init; }

    public required MemoryFile Memory { get; init; }

    public required VersionInstaller Versions { get; init; }

    public required NodeImages Images { get; init; }

    public required NodeNetwork Network { get; init; }

    public required HomeFolders Folders { get; init; }

    public required Storage.StorageManager Storage { get; init; }

    public required Mirroring.MirrorSenders Senders { get; init; }

    public required Mirroring.GateKeeper Gates { get; init; }

    public required Mirroring.LapsedLeases Lapses { get; init; }

    public required StandbyManager StandbyManager { get; init; }

    public required Mirroring.MirrorReadiness MirrorReadiness { get; init; }

    public required LeaderCalls Leader { get; init; }

    public required SecretCache Secrets { get; init; }

    public required RenderedFiles Files { get; init; }

    public required InstanceCounts Counts { get; init; }

    /// <summary>Ensures that only one hook at a time runs for each application user.</summary>
    public UserLocks UserLocks { get; } = new();

    public required UserReplicaJournal UserReplicas { get; init; }

    public required HookRunner Hooks { get; init; }

    /// <summary>The results of the job steps that this node has executed.</summary>
    public required WorkJournal Work { get; init; }

    /// <summary>Whether the daemon runs under systemd and is therefore started again after a reboot.</summary>
    public required Monitoring.MetricHistory Metrics { get; init; }
    public required bool IsService { get; init; }

    public required RestartHistory Restarts { get; init; }

    /// <summary>
    /// Receives the compose projects that were migrated to pryvd but have since been started again outside pryvd on this node.
    /// </summary>
    public required Action<IReadOnlyList<ReturnedProject>> ReportReturnedProjects { get; init; }

    /// <summary>
    /// Data folders left on this node by instances that were restarted elsewhere without their data. Reported as
    /// <see cref="NodeWarningKind.DataLeftBehind"/>.
    /// </summary>
    public OrphanedDataList OrphanedData { get; } = new();

    public Monitoring.MachineProbes Probes { get; } = new();

    public RecentCrashes Crashes { get; } = new();

    public ServedCertificates Certificates { get; } = new();

    /// <summary>The status of the standbys on this node, and the requests for their rounds.</summary>
    public StandbyRegistry Standbys => StandbyManager.Context.Registry;

    public RecentBackups Backups { get; } = new();

    /// <summary>The time of the oldest history snapshot on this node, by instance. A history stays when its standby has gone.</summary>
    public Dictionary<string, long> HistoryMs { get; set; } = [];

    public StartedUpdates StartedUpdates { get; } = new();

    /// <summary>The followers on this node that report how far they have replayed their log.</summary>
    public ConcurrentDictionary<InstanceId, ReplayLag> ReplayLags { get; } = new();

    /// <summary>Makes the agent send its next report to the leader at once.</summary>
    public Action RequestReport { get; set; } = () => { };

    /// <summary>Takes a running instance out of service until the data of removed users is deleted from it.</summary>
    public Action<InstanceId> SuspendForRemovedUsers { get; set; } = _ => { };

    /// <summary>Copies all artifacts that the cluster references to this node. Runs until cancelled.</summary>
    public required Func<CancellationToken, Task> ReplicateArtifacts { get; init; }

    /// <summary>Tries once to fetch the artifacts that the cluster references and this node lacks.</summary>
    public required Func<CancellationToken, Task> FetchArtifacts { get; init; }

    private const string ReportMethod = "/pryv.internal.v1.Peer/ReportAgent";

    /// <summary>Sends one report to the current leader.</summary>
    /// <exception cref="RpcException">No leader accepted the report in time.</exception>
    public async Task<AgentReportReply> ReportAsync(AgentReport report, TimeSpan timeout, CancellationToken cancel)
    {
        report.ClockMs = Session.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        report.LeaderlessMs = (long?)(Session as MemberSession)?.Absence.ToReport.TotalMilliseconds ?? 0;
        report.Work.Add(
            Work.ResultsFor(Session.Store.Read().State, Self.Node)
                .Select(result => new WorkReport
                {
                    Id = result.Id,
                    State = result.State.Word(),
                    Detail = result.Detail,
                    Code = result.Code,
                    Copy = result.Copy,
                    Output = result.Output,
                })
        );
        report.WithOneOffs.Add(ExecSessions.OneOffs.Reports());
        report.Restarts.Add(Restarts.Reports());
        report.Standbys.Add(Standbys.Reports());
        MirrorReadiness.AddTo(report);
        report.Space = StandbyManager.Context.Space.Report;
        report.Memory = Metrics.Memory;
        report.BackupMs.MergeFrom(Backups.Report(Session.Store.Read().State));
        report.BackupIntervals.MergeFrom(Backups.Intervals);
        report.HistoryMs.Add(HistoryMs);
        var sentAt = Session.Clock.GetTimestamp();
        var reply = await Leader.CallAsync<AgentReportReply>(
            ReportMethod,
            report,
            new Actor(Session.NodeName, -1, 0),
            DateTime.UtcNow + timeout,
            cancel
        );
        if (reply.TimeMs > 0 && !Session.Leads)
        {
            Session.Time.SetFromLeader(reply.TimeMs, Session.Clock.GetElapsedTime(sentAt));
        }

        return reply;
    }

    /// <summary>
    /// Returns the nodes to ask for an artifact. Nodes whose instances use the artifact come first, then Raft members, then all
    /// other nodes.
    /// </summary>
    public static IReadOnlyList<ArtifactPeer> PeersFor(ClusterSession session, string sha256)
    {
        var state = session.Store.Read().State;
        var holders = state.Running.Assignments.All.Where(a => Has(a.Spec, sha256)).Select(a => a.Node).ToHashSet();
        var nodes = state
            .Nodes.Active.Where(n => n.Id.Value != session.NodeId && n.State is not (NodeState.Dead or NodeState.Unreachable))
            .ToArray();
        Random.Shared.Shuffle(nodes);
        return
        [
            .. nodes
                .OrderBy(n => !holders.Contains(n.Id))
                .ThenBy(n => n.Member.IsNone)
                .Select(n => new ArtifactPeer(n.Name, () => session.Channels.Client(n.Id.Value, n.Address))),
        ];
    }

    /// <summary>Whether a component or an assignment references the artifact.</summary>
    public static bool IsNeeded(ClusterSession session, string sha256)
    {
        var running = session.Store.Read().State.Running;
        return running.Components.Values.Any(c =>
                Has(c.Spec, sha256) || (ApprovedVersions.Find(running, c) is { } approved && Has(approved.Spec, sha256))
            ) || running.Assignments.All.Any(a => Has(a.Spec, sha256));
    }

    private static bool Has(ComponentSpec spec, string sha256) => spec.Artifacts.Any(artifact => artifact.Sha256 == sha256);

    /// <summary>Whether a retained version references the artifact, so that a rollback would need it.</summary>
    public static bool IsInPreviousVersion(ClusterSession session, string sha256) =>
        session.Store.Read().State.Running.Versions.All.Any(item => Has(item.Spec, sha256));
}
