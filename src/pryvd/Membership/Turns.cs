namespace Pryvd.Membership;

/// <summary>An asynchronous mutex. Disposing the acquired handle releases it.</summary>
internal sealed class Turns
{
    private readonly SemaphoreSlim _free = new(1);

    public async Task<IDisposable> TakeAsync()
    {
        await _free.WaitAsync();
        return new Turn(_free);
    }

    private sealed class Turn(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
