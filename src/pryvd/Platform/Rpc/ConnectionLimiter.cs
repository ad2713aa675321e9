namespace Pryvd.Rpc;

/// <summary>
/// Limits the total number of client connections. At the limit, the connection that has been idle longest is closed to admit a
/// new connection.
/// </summary>
internal sealed class ConnectionLimiter(int maxConnections)
{
    private readonly Lock _gate = new();

    /// <summary>Idle connections, longest idle first.</summary>
    private readonly LinkedList<Slot> _idle = [];

    private int _taken;

    /// <summary>Acquires a slot for a new connection.</summary>
    /// <param name="close">Closes the connection if it is evicted. Must not block.</param>
    /// <returns>An idle slot that the caller must dispose, or null if all connections are busy.</returns>
    public Slot? TryAcquire(Action close)
    {
        lock (_gate)
        {
            if (_taken == maxConnections)
            {
                if (_idle.First is not { } longestIdle)
                {
                    return null;
                }

                longestIdle.Value.Release();
                longestIdle.Value.Close();
            }

            _taken++;
            return new Slot(this, close);
        }
    }

    internal sealed class Slot : IDisposable
    {
        private readonly ConnectionLimiter _limiter;
        private readonly LinkedListNode<Slot> _idleNode;
        private bool _isReleased;

        public Slot(ConnectionLimiter limiter, Action close)
        {
            (_limiter, Close) = (limiter, close);
            _idleNode = limiter._idle.AddLast(this);
        }

        public Action Close { get; }

        /// <summary>Marks the connection as busy until the result is disposed.</summary>
        public IDisposable MarkBusy()
        {
            lock (_limiter._gate)
            {
                _idleNode.List?.Remove(_idleNode);
            }

            return new BusyScope(this);
        }

        public void Dispose()
        {
            lock (_limiter._gate)
            {
                Release();
            }
        }

        public void Release()
        {
            _limiter._taken -= _isReleased ? 0 : 1;
            _isReleased = true;
            _idleNode.List?.Remove(_idleNode);
        }

        private void MarkIdle()
        {
            lock (_limiter._gate)
            {
                if (!_isReleased && _idleNode.List is null)
                {
                    _limiter._idle.AddLast(_idleNode);
                }
            }
        }

        private sealed class BusyScope(Slot slot) : IDisposable
        {
            public void Dispose() => slot.MarkIdle();
        }
    }
}
