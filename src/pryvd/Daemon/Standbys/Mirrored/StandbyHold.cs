using Pryvd.Mirror.Control;

namespace Pryvd.Agent.Mirroring;

/// <summary>A standby's tree that does not change until this is disposed.</summary>
internal sealed class StandbyHold(ControlConnection receiver, string tree, StandbyStatus status) : IDisposable
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    public string Tree => tree;

    public StandbyStatus Status => status;

    public async Task<long> AddPointAsync(CancellationToken cancel) =>
        (await receiver.CallAsync(new ReceiverRequest(ReceiverAction.AddPoint, tree), cancel)).Point;

    public Task ExportAsync(long point, string folder, CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.Export, tree, Point: point, Target: folder), cancel);

    public Task UnpinAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.Unpin, tree), cancel);

    public Task PurgeJournalAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.Purge, tree), cancel);

    /// <exception cref="IOException">The hold has ended early, so the files that were read may not belong together.</exception>
    public Task CheckAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.CheckHold, tree), cancel);

    /// <summary>Runs work that reads the tree, and cancels it as soon as the hold has ended.</summary>
    public async Task WhileHeldAsync(Func<CancellationToken, Task> read, CancellationToken cancel)
    {
        using var held = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var reading = read(held.Token);
        try
        {
            while (!reading.IsCompleted)
            {
                await Task.WhenAny(reading, Task.Delay(CheckInterval, TimeProvider.System, CancellationToken.None));
                await CheckAsync(cancel);
            }
        }
        finally
        {
            await held.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await reading;
    }

    public void Dispose() => receiver.Dispose();
}
