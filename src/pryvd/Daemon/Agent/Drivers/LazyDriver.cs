using System.Runtime.CompilerServices;
using Pryv.Internal.V1;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Delays the first use of the process driver. A node that runs no components then never starts the supervising guard process.
/// </summary>
/// <param name="folder">
/// The folder of the guard process, which supervises the instances. It exists only if this node has used the guard before.
/// </param>
internal sealed class LazyDriver(IDriver inner, string folder) : IDriver
{
    private readonly TaskCompletionSource _needed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task<IReadOnlyList<DriverInstance>> ListAsync(CancellationToken ct) =>
        IsNeeded() ? await inner.ListAsync(ct) : [];

    public Task<DriverInstance> StartAsync(StartRequest request, CancellationToken ct)
    {
        _needed.TrySetResult();
        return inner.StartAsync(request, ct);
    }

    public Task StopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
        inner.StopAsync(instance, run, stop, ct);

    public Task SetLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        inner.SetLeaseAsync(instance, run, leaseEndBootMs, ct);

    public Task ShortenLeaseAsync(InstanceId instance, long run, long leaseEndBootMs, CancellationToken ct) =>
        inner.ShortenLeaseAsync(instance, run, leaseEndBootMs, ct);

    public Task<PromiserState?> SetPromisesAsync(PromiseSettings settings, CancellationToken ct)
    {
        _needed.TrySetResult();
        return inner.SetPromisesAsync(settings, ct);
    }

    public Task<string?> FindPortConflictAsync(InstanceId instance, long run, int port, CancellationToken ct) =>
        inner.FindPortConflictAsync(instance, run, port, ct);

    public Task SetStopAsync(InstanceId instance, long run, StopPolicy stop, CancellationToken ct) =>
        inner.SetStopAsync(instance, run, stop, ct);

    public async Task<CommandExit?> RunAsync(CommandRequest request, CancellationToken ct)
    {
        // Only the driver can run a command that has standard input, so start the driver.
        if (request.Input is not null)
        {
            _needed.TrySetResult();
        }

        return IsNeeded() ? await inner.RunAsync(request, ct) : null;
    }

    public async Task<FrozenInstance> FreezeAsync(InstanceId instance, TimeSpan maxDuration, CancellationToken ct) =>
        IsNeeded()
            ? await inner.FreezeAsync(instance, maxDuration, ct)
            : new FrozenInstance(() => Task.FromResult(new FreezeResult(TimeSpan.Zero, null)));

    public Task DiscardAsync(DriverInstance run, CancellationToken ct) => inner.DiscardAsync(run, ct);

    public Task ForgetAsync(InstanceId instance, long run, CancellationToken ct) => inner.ForgetAsync(instance, run, ct);

    public async IAsyncEnumerable<DriverInstance> WatchAsync([EnumeratorCancellation] CancellationToken ct)
    {
        if (!IsNeeded())
        {
            await _needed.Task.WaitAsync(ct);
        }

        await foreach (var ended in inner.WatchAsync(ct))
        {
            yield return ended;
        }
    }

    private bool IsNeeded()
    {
        if (!_needed.Task.IsCompleted && Directory.Exists(folder))
        {
            _needed.TrySetResult();
        }

        return _needed.Task.IsCompleted;
    }
}
