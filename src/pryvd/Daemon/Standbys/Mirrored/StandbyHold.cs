using Pryvd.Mirror.Control;

namespace Pryvd.Agent.Mirroring;

/// <summary>A standby's tree that does not change until this is disposed.</summary>
internal sealed class StandbyHold(ControlConnection receiver, string tree, StandbyStatus status) : IDisposable
{
    public string Tree => tree;

    public StandbyStatus Status => status;

    public async Task<long> AddPointAsync(CancellationToken cancel) =>
        (await receiver.CallAsync(new ReceiverRequest(ReceiverAction.AddPoint, tree), cancel)).Point;

    public Task UnpinAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.Unpin, tree), cancel);

    public Task PurgeJournalAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.Purge, tree), cancel);

    /// <exception cref="IOException">The hold has ended early, so the files that were read may not belong together.</exception>
    public Task CheckAsync(CancellationToken cancel) =>
        receiver.CallAsync(new ReceiverRequest(ReceiverAction.CheckHold, tree), cancel);

    public void Dispose() => receiver.Dispose();
}
