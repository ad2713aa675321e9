namespace Pryvd.Membership;

/// <summary>An asynchronous mutex. Disposing the acquired handle releases it.</summary>
internal sealed class AsyncLock
{
    private readonly SemaphoreSlim _semaphore = new(1);

    public async Task<IDisposable> AcquireAsync()
    {
        await _semaphore.WaitAsync();
        return new Releaser(_semaphore);
    }

    private sealed class Releaser(SemaphoreSlim semaphore) : IDisposable
    {
        public void Dispose() => semaphore.Release();
    }
}
