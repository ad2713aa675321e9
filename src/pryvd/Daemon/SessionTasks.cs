using System.Runtime.Versioning;
using Pryvd.Agent;
using Pryvd.Agent.HostInfo;
using Pryvd.Agent.Networking;
using Pryvd.Api;
using Pryvd.Auditing;
using Pryvd.Discovery;
using Pryvd.Hosting;
using Pryvd.Leader;
using Pryvd.LogCollection;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Notify.Sending;
using Pryvd.Sessions;

namespace Pryvd;

/// <summary>
/// Registers the leader's request handlers, and starts the background tasks that run while this node is a cluster member or an
/// observer.
/// </summary>
/// <param name="agent">Null for a node that runs no instances.</param>
/// <param name="machineWarnings">Returns the warnings that this node reports about its machine.</param>
[SupportedOSPlatform("linux")]
internal sealed class SessionTasks(
    NodeHost host,
    LeaderCalls leader,
    NodeAgent? agent,
    Func<IEnumerable<NodeWarning>> machineWarnings
)
{
    private static readonly TimeSpan IntegrityCheckDelay = TimeSpan.FromSeconds(5);

    private readonly QuorumGate _quorum = new();
    private readonly CurrentLeaderLoop _leaderLoop = new(host);

    private Members Members => field ??= new Members(host, _quorum);

    /// <summary>
    /// Runs the external commands that are configured for discovery and notifications. These commands are child processes of the
    /// guard process, which also supervises the instances.
    /// </summary>
    private RunCommand CommandRunner => agent is null ? RejectCommand : agent.RunCommandAsync;

    public void Register()
    {
        Members.Register(leader);
        _leaderLoop.Register(leader);
        host.ReadView = () => _leaderLoop.Input?.View;
        new Admissions(host, Members, _leaderLoop).Register(leader);
        new ComponentPlans(_leaderLoop, host).Register(leader);
        new ComponentChanges(host, _leaderLoop).Register(leader);
        new NodeChanges(host, _leaderLoop, _quorum).Register(leader);
        NodeInfoReporter.Register(leader, host);
        DataReports.Register(leader, host);
        AuditSender.Register(leader, host);
        NetworkKeyReporter.Register(leader, host);
        NodeKeyRotator.Register(leader, host);
        new ReceiverCalls(host, leader, CommandRunner).Register();
        host.Started += Start;
    }

    private static Task<(string Output, string? Problem)> RejectCommand(
        IReadOnlyList<string> command,
        TimeSpan timeout,
        int maxOutput,
        CancellationToken cancel
    ) => Task.FromResult<(string, string?)>(("", "was not run: this node does not run commands"));

    /// <summary>
    /// Checks the integrity of the state database. The check reads every row, so it is delayed until the node is no longer busy
    /// starting up.
    /// </summary>
    private static async Task CheckIntegrityAsync(ClusterSession session)
    {
        await Task.WhenAny(session.Ended, Task.Delay(IntegrityCheckDelay, session.Clock));
        if (!session.Ended.IsCompleted)
        {
            await Task.Run(session.Store.RequireUndamaged);
        }
    }

    private void Start(ClusterSession session)
    {
        var memberTasks = session is MemberSession member ? StartMemberTasks(member) : [];
        foreach (var task in memberTasks.Concat(StartNodeTasks(session)).Concat(StartAuditTasks(session)))
        {
            _ = host.SuperviseAsync(session, task);
        }
    }

    /// <summary>These tasks run on every Raft member. Most of them act only while the member is the leader.</summary>
    private Task[] StartMemberTasks(MemberSession session)
    {
        var notifier = new Notifier(host, session, leader, CommandRunner);
        var addresses = new PublicAddressMonitor(session, () => notifier.FollowsProxies);
        return
        [
            session.Faults.RunWithRestartAsync(
                "the leader's duties",
                new LeaderDuties(host, session, Members, _leaderLoop, CommandRunner).RunAsync,
                session.Ended
            ),
            session.Faults.RunWithRestartAsync(TimingFollower.Create(session).Periodic, session.Ended),
            session.Faults.RunWithRestartAsync(new LeaderSearch(session).Periodic, session.Ended),
            session.Faults.RunWithRestartAsync(LastLeaderFile.Periodic(session), session.Ended),
            _leaderLoop.RunAsync(session),
            notifier.RunAsync(),
            session.Faults.RunWithRestartAsync(addresses.Proxies, session.Ended),
            session.Faults.RunWithRestartAsync(addresses.Delegation, session.Ended),
        ];
    }

    private Task[] StartAuditTasks(ClusterSession session)
    {
        host.Audit.Open(session.ClusterId);
        var sender = new AuditSender(host, session, leader);
        var budgets = new PeriodicTask("counting audited calls", AuditBudgets.Interval, host.Audit.RefillBudgets);
        return
        [
            session.Faults.RunWithRestartAsync("sending audit records", sender.SendAsync, session.Ended),
            session.Faults.RunWithRestartAsync("saving audit records", sender.SaveAsync, session.Ended),
            session.Faults.RunWithRestartAsync(budgets, session.Ended),
            session.Faults.RunWithRestartAsync(new AuditRetention(host, session).Periodic, session.Ended),
        ];
    }

    private Task[] StartNodeTasks(ClusterSession session)
    {
        var renewer = new CertificateRenewer(host, session, leader);
        var report = new NodeInfoReporter(
            host,
            session,
            leader,
            machineWarnings,
            () => LogStore.HasLines(host.Options.DataDir),
            () => agent is null ? PluginResults.None.Items : agent.PluginTags
        );
        return
        [
            session.Faults.RunWithRestartAsync(renewer.Periodic, session.Ended),
            session.Faults.RunWithRestartAsync(new NodeKeyRotator(host, session, leader, renewer).Periodic, session.Ended),
            session.Faults.RunWithRestartAsync(
                "verifying this node's disk",
                new DiskVerification(host, session, leader).RunAsync,
                session.Ended
            ),
            session.Faults.RunWithRestartAsync(report.Periodic, session.Ended),
            session.Faults.RunWithRestartAsync(new SeedPeerProber(host, session).Periodic, session.Ended),
            session.Reachability.RunAsync(),
            agent?.RunAsync(session) ?? Task.CompletedTask,
            CheckIntegrityAsync(session),
        ];
    }
}
