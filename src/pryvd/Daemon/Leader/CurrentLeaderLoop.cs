using Grpc.Core;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Planning;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Pryvd.Sessions.Observer;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Leader;

/// <summary>Passes node reports to the leader's control loop and exposes that loop's view of the cluster.</summary>
internal sealed class CurrentLeaderLoop(NodeHost host)
{
    private volatile LeaderLoopRunner? _runner;

    /// <summary>Whether the node has recently reported to this leader.</summary>
    public bool IsReporting(NodeId node) => RecentView(node) is not null;

    /// <summary>Whether the node has recently reported and has caught up with the log.</summary>
    public bool HasCaughtUp(NodeId node) =>
        RecentView(node) is { } known && FailureDetector.HasCaughtUp(known, host.RequireSession().Store.Applied.Value);

    /// <summary>Time since the node's last report, or null while failure detection is paused.</summary>
    public TimeSpan? SilenceOf(NodeId node) =>
        Paused is null && _runner?.Input is { } input ? input.View.SilenceOf(node, input.Now) : null;

    /// <summary>
    /// Looks up how suitable a node reports itself to be for new instances. Null until this leader has begun to track the nodes.
    /// </summary>
    public Func<NodeId, int?>? ScoreOf => _runner?.Input is { } input ? input.ScoreOf : null;

    /// <summary>The planner's current input. Null until this leader has begun to track the nodes.</summary>
    public PlanInput? Input => _runner?.Input;

    /// <summary>Why failure detection is paused, or null if it is not paused.</summary>
    public string? Paused => _runner?.Paused;

    /// <exception cref="NotLeaderException">This node is no Raft member.</exception>
    public LeaderLoopRunner Runner => _runner ?? throw new NotLeaderException();

    public void Register(LeaderCalls leader)
    {
        leader.Register<AgentReport>(
            "/pryv.internal.v1.Peer/ReportAgent",
            async (report, actor, cancel) => await ReportAsync(report, actor, cancel),
            runsInline: true
        );
        leader.Register<ReadIndexRequest>(ReadIndexClient.Method, async (_, _, _) => await ReadIndexAsync(), runsInline: true);
    }

    public Task RunAsync(MemberSession session)
    {
        var runner = new LeaderLoopRunner(session, host.Logger);
        _runner = runner;
        var poller = new RequestPoller(host, session, runner);
        _ = host.SuperviseAsync(session, session.Faults.RunWithRestartAsync(poller.Periodic, session.Ended));
        return runner.RunAsync();
    }

    /// <summary>
    /// Returns the log index that an observer (a node outside the Raft group) must have applied before it answers a linearizable
    /// read.
    /// </summary>
    private async Task<ReadIndexReply> ReadIndexAsync() =>
        await host.RequireSession().ReadIndexAsync() is { } index
            ? new ReadIndexReply { Index = index.Value }
            : throw new NotLeaderException();

    private NodeView? RecentView(NodeId node) =>
        _runner?.Input is { } input && input.View.SilenceOf(node, input.Now) < HealthTiming.From(input.State).Unreachable
            ? input.View.Find(node)
            : null;

    private async Task<AgentReportReply> ReportAsync(AgentReport report, Actor actor, CancellationToken cancel)
    {
        var session = host.RequireSession();
        if (!IsOwnReport(session, report, actor))
        {
            // Wait until this leader has applied all committed entries. The previous leader may have just admitted the calling
            // node, which would otherwise be unknown here.
            _ = await session.ReadIndexAsync().WaitAsync(cancel) ?? throw new NotLeaderException();
            if (!IsOwnReport(session, report, actor))
            {
                throw new RpcException(
                    new Status(
                        StatusCode.PermissionDenied,
                        $"Node {actor.Node} reported for node {Clip.To(report.NodeId, Names.MaxName)}; a node may only report for itself."
                    )
                );
            }
        }

        var reply = await Runner.ReportAsync(report, cancel);
        if (report.ClockMs > 0 && report.NodeId != session.NodeId)
        {
            session.Time.RecordNodeClock(report.NodeId, report.ClockMs);
        }

        if (report.LeaderlessMs is > 0 and <= Commands.Limits.MaxTimeMs)
        {
            (session as MemberSession)?.Absence.OnReported(TimeSpan.FromMilliseconds(report.LeaderlessMs));
        }

        reply.TimeMs = session.Time.NowMs;
        return reply;
    }

    private static bool IsOwnReport(ClusterSession session, AgentReport report, Actor actor) =>
        session.Store.Read().State.Nodes.Find(new NodeId(report.NodeId))?.Name == actor.Node;

    /// <summary>
    /// The planner's input, built from the latest node reports and the current cluster state. Used to answer requests that only
    /// the leader can handle.
    /// </summary>
    /// <exception cref="NotLeaderException">The leader has no view of the cluster yet.</exception>
    public PlanInput InputNow =>
        _runner?.Input is { } input
            ? input with
            {
                State = host.RequireSession().Store.Read().State,
            }
            : throw new NotLeaderException();
}
