namespace Pryvd.Membership;

/// <summary>
/// The cancellable background task that rejoins the cluster after the log was lost. At most one runs at a time.
/// </summary>
internal sealed class RejoinTask
{
    private CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    public bool IsRunning => !_running.IsCompleted;

    /// <summary>Starts rejoining the cluster in the background.</summary>
    /// <param name="rejoin">Completes when the node has rejoined or the task is cancelled.</param>
    public void Start(Func<CancellationToken, Task> rejoin)
    {
        _stop = new CancellationTokenSource();
        var stop = _stop.Token;
        _running = Task.Run(() => rejoin(stop), CancellationToken.None);
    }

    /// <summary>Cancels the task and waits for it to finish.</summary>
    public async Task CancelAsync()
    {
        await _stop.CancelAsync();
        await _running;
    }
}
