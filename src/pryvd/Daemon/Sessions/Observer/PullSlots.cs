namespace Pryvd.Sessions.Observer;

/// <summary>
/// Tracks the nodes that replicate the cluster state from this node. When one reconnects, its previous stream is closed, because
/// this node may not have noticed that it broke.
/// </summary>
internal sealed class PullSlots
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Slot> _taken = new(StringComparer.Ordinal);

    // Number of open streams. After a reconnect, the old stream counts until it has ended, because it still holds resources.
    private int _open;
    private readonly TaskCompletionSource _empty = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _closed;

    /// <summary>The ids of the nodes that currently replicate from this node.</summary>
    public IReadOnlyList<string> Children
    {
        get
        {
            lock (_gate)
            {
                return [.. _taken.Keys];
            }
        }
    }

    /// <summary>
    /// Reserves a slot for an observer's replication stream. Returns null if all slots are in use or the session is closing.
    /// </summary>
    public Slot? TryAcquire(string child, int capacity)
    {
        lock (_gate)
        {
            if (_closed || (!_taken.ContainsKey(child) && _taken.Count >= capacity))
            {
                return null;
            }

            if (_taken.Remove(child, out var previous))
            {
                previous.End();
            }

            _open++;
            return _taken[child] = new Slot(this, child);
        }
    }

    /// <summary>Lowers the number of nodes that may replicate from this one, and ends the streams above the new limit.</summary>
    public void Shrink(int capacity)
    {
        lock (_gate)
        {
            foreach (var slot in _taken.Values.Skip(capacity).ToList())
            {
                slot.End();
            }
        }
    }

    /// <summary>Ends all streams and waits for them to finish.</summary>
    public async Task CloseAsync()
    {
        lock (_gate)
        {
            _closed = true;
            foreach (var slot in _taken.Values)
            {
                slot.End();
            }

            if (_open == 0)
            {
                _empty.TrySetResult();
            }
        }

        await _empty.Task;
    }

    private void Release(Slot slot)
    {
        lock (_gate)
        {
            if (_taken.GetValueOrDefault(slot.Child) == slot)
            {
                _taken.Remove(slot.Child);
            }

            if (--_open == 0 && _closed)
            {
                _empty.TrySetResult();
            }
        }
    }

    /// <summary>One connection slot, held by a node that replicates from this one.</summary>
    internal sealed class Slot(PullSlots slots, string child) : IDisposable
    {
        private readonly CancellationTokenSource _ended = new();

        public string Child => child;

        /// <summary>Cancelled when this node stops serving the observer, which must end the replication stream.</summary>
        public CancellationToken Ended => _ended.Token;

        public void End() => _ended.Cancel();

        public void Dispose() => slots.Release(this);
    }
}
