namespace Pryvd.Store;

/// <summary>
/// Wakes all waiting tasks when log entries are applied. The signal carries no data, so each watcher must then read the state and
/// any new events.
/// </summary>
internal sealed class AppliedSignal
{
    private TaskCompletionSource _next = New();

    /// <summary>Completes at the next change. Get this task before reading the state, or a change can be missed.</summary>
    public Task Next => Volatile.Read(ref _next).Task;

    public void Raise() => Interlocked.Exchange(ref _next, New()).SetResult();

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
