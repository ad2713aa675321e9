using Pryvd.Agent.Runner;
using Pryvd.Hosting;
using Pryvd.Model.Networking;

namespace Pryvd.Agent.Traffic;

/// <summary>
/// Makes <c>/alive</c> of this node's proxy fail during planned work, while the proxy keeps serving. The proxy looks for a file at
/// each check, so it needs neither a reload nor an answer from the daemon.
/// </summary>
internal sealed class ProxyWithdrawal(AgentContext context)
{
    private bool _isShuttingDown;

    public PeriodicTask Periodic => new("withdrawing the proxy during planned work", TimeSpan.FromSeconds(1), _ =>
        {
            Update();
            return Task.CompletedTask;
        });

    /// <summary>Withdraws the proxy, and waits until visitors no longer get this machine's address.</summary>
    /// <param name="extendTimeout">Called with the time that the shutdown needs for this.</param>
    public async Task BeforeShutdownAsync(Action<TimeSpan> extendTimeout)
    {
        if (!ServingNodes.MustWithdrawBeforeShutdown(context.Session.Store.Read().State, context.Self.Node))
        {
            return;
        }

        // The periodic task creates the file, so that a failure to do so cannot end the shutdown.
        Volatile.Write(ref _isShuttingDown, true);
        extendTimeout(2 * ServingNodes.WithdrawalTime);
        await Task.WhenAny(context.Session.Ended, Task.Delay(ServingNodes.WithdrawalTime, context.Session.Clock));
    }

    private void Update()
    {
        var isWithdrawn =
            Volatile.Read(ref _isShuttingDown) || ServingNodes.IsWithdrawn(context.Session.Store.Read().State, context.Self.Node);
        var path = context.Self.WithdrawalMarker;
        if (isWithdrawn == File.Exists(path))
        {
            return;
        }

        if (isWithdrawn)
        {
            File.WriteAllBytes(path, []);
        }
        else
        {
            File.Delete(path);
        }
    }
}
