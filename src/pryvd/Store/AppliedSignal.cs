namespace Pryvd.Store;

/// <summary>
/// Wakes all waiters when entries are applied. There is no queue per watcher: after waking, a watcher reads the state and the
/// events after the last one it saw.
/// </summary>
internal sealed class AppliedSignal
{
    private TaskCompletionSource _next = New();

    /// <summary>Completes at the next change. Get this task before reading the state, or a change can be missed.</summary>
    public Task Next => Volatile.Read(ref _next).Task;

    public void Raise() => Interlocked.Exchange(ref _next, New()).SetResult();

    private static TaskCompletionSource New() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
