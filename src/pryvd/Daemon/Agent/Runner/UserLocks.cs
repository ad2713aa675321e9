using Pryvd.Model.Components;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Allows only one hook at a time for each user of an instance. A cancelled hook therefore finishes before the hook that undoes
/// it starts. Without this lock, a cancelled 'freeze' hook could finish after the 'thaw' hook and leave the user frozen forever.
/// </summary>
internal sealed class UserLocks
{
    private readonly Dictionary<(InstanceId Side, string User), Entry> _entries = [];

    /// <returns>A handle that releases the lock when disposed.</returns>
    public async Task<IDisposable> EnterAsync(InstanceId side, string user, CancellationToken cancel)
    {
        Entry entry;
        lock (_entries)
        {
            entry = _entries.TryGetValue((side, user), out var existing)
                ? existing
                : _entries[(side, user)] = new Entry(this, side, user);
            entry.RefCount++;
        }

        try
        {
            await entry.Semaphore.WaitAsync(cancel);
            return entry;
        }
        catch (OperationCanceledException)
        {
            entry.Leave();
            throw;
        }
    }

    private sealed class Entry(UserLocks owner, InstanceId side, string user) : IDisposable
    {
        public SemaphoreSlim Semaphore { get; } = new(1);

        /// <summary>Number of holders and waiters. The entry is removed when it reaches zero.</summary>
        public int RefCount { get; set; }

        public void Dispose()
        {
            Semaphore.Release();
            Leave();
        }

        public void Leave()
        {
            lock (owner._entries)
            {
                if (--RefCount == 0)
                {
                    owner._entries.Remove((side, user));
                }
            }
        }
    }
}
