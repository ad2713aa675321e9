using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Exec;

/// <summary>
/// A temporary container on an instance's data, which the agent's core does not see. The daemon keeps renewing its lease. If the
/// daemon exits, the lease expires and the guard process removes the container.
/// </summary>
internal sealed class LeasedContainer(AgentContext context, InstanceId name) : IAsyncDisposable
{
    public const string Shell = "pryvd-shell";
    public const string OldServer = "pryvd-old";
    public const string NewServer = "pryvd-new";

    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private const int LeaseMs = 15_000;

    private static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _removed = new();
    private readonly long _run = context.Session.Clock.GetUtcNow().ToUnixTimeMilliseconds();
    private StopPolicy _stop = ShellContainer.Kill;
    private Task _renewing = Task.CompletedTask;

    public (InstanceId Instance, long Run) Id => (name, _run);

    public static bool Is(InstanceId instance) => instance.Part is Shell or OldServer or NewServer;

    /// <summary>Removes the containers of this name that an earlier daemon has left.</summary>
    public async Task RemoveEarlierAsync(CancellationToken cancel)
    {
        foreach (var earlier in (await context.Driver.ListAsync(cancel)).Where(run => run.Instance == name))
        {
            await RemoveAsync(earlier.Run, earlier.Stop ?? _stop, cancel);
        }
    }

    public async Task StartAsync(StartRequest request, CancellationToken cancel)
    {
        _stop = request.Stop;
        await RemoveEarlierAsync(cancel);
        await context.Driver.StartAsync(
            request with
            {
                Instance = name,
                Run = _run,
                LogFolder = context.Self.Paths.LogsOf(name),
                LeaseEndBootMs = BootClock.NowMs() + LeaseMs,
                Container = request.Container! with { Keep = "" },
            },
            cancel
        );
        _renewing = RenewAsync();
    }

    public Task<DriverInstance?> FindAsync(CancellationToken cancel) => FindAsync(_run, cancel);

    public async ValueTask DisposeAsync()
    {
        using var limit = new CancellationTokenSource(_stop.GraceMs + LeaseMs);
        try
        {
            await RemoveAsync(_run, _stop, limit.Token);
        }
        catch (Exception failure) when (failure is OperationCanceledException or DriverException)
        {
            // The lease is no longer renewed, so the guard process will kill the container.
        }
        finally
        {
            await _removed.CancelAsync();
            await _renewing;
        }
    }

    private async Task<DriverInstance?> FindAsync(long id, CancellationToken cancel) =>
        (await context.Driver.ListAsync(cancel)).FirstOrDefault(run => run.Instance == name && run.Run == id);

    private async Task RemoveAsync(long run, StopPolicy stop, CancellationToken cancel)
    {
        while (await FindAsync(run, cancel) is { End: null })
        {
            await context.Driver.StopAsync(name, run, stop, cancel);
            await Task.Delay(PollInterval, context.Session.Clock, cancel);
        }

        await context.Driver.ForgetAsync(name, run, cancel);
    }

    private async Task RenewAsync()
    {
        try
        {
            while (true)
            {
                await Task.Delay(RenewInterval, context.Session.Clock, _removed.Token);
                await context.Driver.SetLeaseAsync(name, _run, BootClock.NowMs() + LeaseMs, _removed.Token);
            }
        }
        catch (Exception failure) when (failure is OperationCanceledException or DriverException)
        {
            // The container has been removed, or it ends with its lease, which its user notices.
        }
    }
}
