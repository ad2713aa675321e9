namespace Pryvd.Agent.Runner;

/// <summary>
/// Serializes folder operations per instance, in request order. Different instances do not wait for each other.
/// </summary>
internal sealed class FolderWorkQueue : IDisposable
{
    /// <summary>
    /// Maximum number of concurrent folder operations. Each operation uses a dedicated thread, because a disk can hang.
    /// </summary>
    private const int MaxConcurrency = 16;

    private readonly SemaphoreSlim _slots = new(MaxConcurrency);
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);

    /// <summary>Reserves a place in an instance's work queue, so that operations run in the order of these calls.</summary>
    /// <param name="key">Identifies the instance.</param>
    /// <param name="work">The operation. It starts after all earlier operations for the instance have finished.</param>
    /// <returns>
    /// A function that waits until all earlier operations for the instance have finished, and then runs the operation.
    /// </returns>
    public Func<Task> Enqueue(string key, Func<Task> work)
    {
        var completion = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_last)
        {
            previous = _last.GetValueOrDefault(key, Task.CompletedTask);
            _last[key] = completion.Task;
        }

        return async () =>
        {
            try
            {
                await previous;
                await RunAsync(work);
            }
            finally
            {
                Leave(key, completion);
            }
        };
    }

    public void Dispose() => _slots.Dispose();

    private async Task RunAsync(Func<Task> work)
    {
        await _slots.WaitAsync();
        try
        {
            await Task
                .Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .Unwrap();
        }
        finally
        {
            _slots.Release();
        }
    }

    private void Leave(string key, TaskCompletionSource completion)
    {
        lock (_last)
        {
            if (_last[key] == completion.Task)
            {
                _last.Remove(key);
            }
        }

        completion.SetResult();
    }
}
