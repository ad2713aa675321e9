using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Sessions;
using Pryvd.Store;

namespace Pryvd.Api;

/// <summary>Keeps the status line in `systemctl status` up to date with this node's role, cluster and leader.</summary>
internal sealed class ServiceStatus : IAsyncDisposable
{
    private static readonly TimeSpan UpdateInterval = TimeSpan.FromSeconds(1);

    private readonly ServiceManager _systemd;
    private readonly Func<string> _status;
    private readonly PeriodicTimer _timer;
    private readonly Task _running;
    private string _lastStatus;

    private ServiceStatus(ServiceManager systemd, Func<string> status, TimeProvider clock)
    {
        (_systemd, _status, _lastStatus) = (systemd, status, status());
        _timer = new PeriodicTimer(UpdateInterval, clock);
        systemd.Ready(_lastStatus);
        _running = systemd.IsEnabled ? FollowAsync() : Task.CompletedTask;
    }

    /// <summary>Notifies systemd that the node is ready, and starts updating the status line.</summary>
    public static ServiceStatus Start(ServiceManager systemd, Func<string> status, TimeProvider clock) =>
        new(systemd, status, clock);

    /// <summary>Returns the status line. Never blocks.</summary>
    public static string Describe(NodeHost host)
    {
        try
        {
            return (host.Phase, host.Session) switch
            {
                (NodePhase.Running, { } session) => Running(session),
                (NodePhase.New, _) => "Not in a cluster: pryvd init creates one, pryvd join joins one" + ErrorSuffix(host),
                (var phase, _) => phase + ErrorSuffix(host),
            };
        }
        catch (StoreException closed)
        {
            // The daemon is shutting down, after a fault or on request. The shutdown code reports the reason.
            return $"Ending ({closed.Message})";
        }
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _running;
    }

    private static string Running(ClusterSession session)
    {
        var leader = NodeStatus.LeaderOf(session);
        var role = session.Leads ? "leader" : NodeStatus.RoleOf(session);
        return $"{session.NodeName} is {role} of {session.Identity.Cluster.ClusterName}, "
            + (leader.Length == 0 ? "no leader is known" : $"{leader} leads in term {session.Term.Value}");
    }

    private static string ErrorSuffix(NodeHost host) => host.Error.Length == 0 ? "" : $" ({host.Error})";

    private async Task FollowAsync()
    {
        while (await _timer.WaitForNextTickAsync())
        {
            var now = _status();
            if (now != _lastStatus)
            {
                _lastStatus = now;
                _systemd.Status(now);
            }
        }
    }
}
