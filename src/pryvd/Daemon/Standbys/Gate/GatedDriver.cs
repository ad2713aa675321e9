using System.Runtime.CompilerServices;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Mirroring;

/// <summary>Starts a project's processes behind its gate, and makes their exit codes wait there like packets.</summary>
internal sealed class GatedDriver(IDriver inner, GateKeeper gates, LapsedLeases lapses) : IDriver
{
    /// <summary>
    /// The exits of other instances wait behind this one. A gate stays closed for longer only without a leader, and then no report
    /// tells of the exit either.
    /// </summary>
    private static readonly TimeSpan MaxExitDelay = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<(InstanceId Instance, long Run), Task> _passing = [];

    public async Task<DriverInstance> StartAsync(StartRequest request, CancellationToken ct)
    {
        var run = await gates.StartAsync(request, ct);
        lapses.Observe(run);
        return run;
    }

    public async Task<IReadOnlyList<DriverInstance>> ListAsync(CancellationToken ct)
    {
        var runs = await inner.ListAsync(ct);
        await Task.WhenAll(runs.Select(PassExitAsync)).WaitAsync(ct);
        return runs;
    }

    public async IAsyncEnumerable<DriverInstance> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await foreach (var run in inner.WatchAsync(ct))
        {
            gates.Update(run.Instance.Parent, ct);
            lapses.Observe(run);
            await PassExitAsync(run).WaitAsync(ct);
            yield return run;
        }
    }

    /// <summary>The commands that a shell may run are checks, whose results confirm no write.</summary>
    public async Task<CommandExit?> RunAsync(CommandRequest request, CancellationToken ct)
    {
        var exit = await inner.RunAsync(request, ct);
        try
        {
            if (request is { PrefersShell: false, Inside.Instance.Parent: var instance } && gates.HasGate(instance))
            {
                await gates.PassAsync(instance, ct);
            }

            return exit;
        }
        catch (IOException failure)
        {
            throw new DriverException($"The command has ended, but its writes may be lost: {failure.Message}.", failure);
        }
    }

    public Task ForgetAsync(InstanceId instance, long run, CancellationToken ct)
    {
        lock (_gate)
        {
            _passing.Remove((instance, run));
        }

        return inner.ForgetAsync(instance, run, ct);
    }

    public Task StopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct)
    {
        gates.OnStopping(instance, run);
        return inner.StopAsync(instance, run, stop, ct);
    }

    public Task SetLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        inner.SetLeaseAsync(instance, run, leaseEndBootMs, ct);

    public Task ShortenLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        inner.ShortenLeaseAsync(instance, run, leaseEndBootMs, ct);

    public Task<PromiserState?> SetPromisesAsync(PromiseSettings settings, CancellationToken ct) =>
        inner.SetPromisesAsync(settings, ct);

    public Task<string?> FindPortConflictAsync(InstanceId instance, long run, int port, CancellationToken ct) =>
        inner.FindPortConflictAsync(instance, run, port, ct);

    public Task SetStopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
        inner.SetStopAsync(instance, run, stop, ct);

    public Task<FrozenInstance> FreezeAsync(InstanceId instance, TimeSpan maxDuration, CancellationToken ct) =>
        inner.FreezeAsync(instance, maxDuration, ct);

    public Task DiscardAsync(DriverInstance run, CancellationToken ct) => inner.DiscardAsync(run, ct);

    /// <summary>Only a success tells that the work of a task is done.</summary>
    private Task PassExitAsync(DriverInstance run)
    {
        if (run.End is not { Cause: RunEndCause.Exited, ExitCode: 0, EndedBootMs: > 0 } || !gates.HasGate(run.Instance.Parent))
        {
            return Task.CompletedTask;
        }

        using var passing = _gate.EnterScope();
        return _passing.GetValueOrDefault((run.Instance, run.Run)) ?? (_passing[(run.Instance, run.Run)] = Task.Run(PassAsync));

        async Task PassAsync()
        {
            using var timeout = new CancellationTokenSource(MaxExitDelay);
            await gates.PassAsync(run.Instance.Parent, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
