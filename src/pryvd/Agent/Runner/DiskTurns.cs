namespace Pryvd.Agent.Runner;

/// <summary>
/// Serializes folder operations per instance, in request order. Different instances do not wait for each other.
/// </summary>
internal sealed class DiskTurns : IDisposable
{
    /// <summary>Each operation gets a dedicated thread, because a disk can hang.</summary>
    private const int AtOnce = 16;

    private readonly SemaphoreSlim _places = new(AtOnce);
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);

    /// <summary>Reserves the next position in an instance's queue.</summary>
    /// <param name="subject">Identifies the instance.</param>
    /// <param name="work">Starts after all earlier work for the instance has finished.</param>
    /// <returns>A function that waits for the reserved position and runs the work.</returns>
    public Func<Task> Enter(string subject, Func<Task> work)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task former;
        lock (_last)
        {
            former = _last.GetValueOrDefault(subject, Task.CompletedTask);
            _last[subject] = turn.Task;
        }

        return async () =>
        {
            try
            {
                await former;
                await RunAsync(work);
            }
            finally
            {
                Leave(subject, turn);
            }
        };
    }

    public void Dispose() => _places.Dispose();

    private async Task RunAsync(Func<Task> work)
    {
        await _places.WaitAsync();
        try
        {
            await Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
        }
        finally
        {
            _places.Release();
        }
    }

    private void Leave(string subject, TaskCompletionSource turn)
    {
        lock (_last)
        {
            if (_last[subject] == turn.Task)
            {
                _last.Remove(subject);
            }
        }

        turn.SetResult();
    }
}
