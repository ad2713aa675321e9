namespace Pryvd.Rpc;

/// <summary>
/// Limits the number of connections that any client may open. At the limit, the connection that has been idle longest is closed
/// to admit a new one.
/// </summary>
internal sealed class ConnectionPlaces(int most)
{
    private readonly Lock _gate = new();

    /// <summary>Idle connections, longest idle first.</summary>
    private readonly LinkedList<Place> _idle = [];

    private int _taken;

    /// <summary>Acquires a slot for a new connection.</summary>
    /// <param name="close">Closes the connection if it is evicted. Must not block.</param>
    /// <returns>An idle slot that the caller must dispose, or null if all connections are busy.</returns>
    public Place? Take(Action close)
    {
        lock (_gate)
        {
            if (_taken == most)
            {
                if (_idle.First is not { } longest)
                {
                    return null;
                }

                longest.Value.Leave();
                longest.Value.Close();
            }

            _taken++;
            return new Place(this, close);
        }
    }

    /// <summary>The slot that one connection occupies.</summary>
    internal sealed class Place : IDisposable
    {
        private readonly ConnectionPlaces _places;
        private readonly LinkedListNode<Place> _turn;
        private bool _hasLeft;

        public Place(ConnectionPlaces places, Action close)
        {
            (_places, Close) = (places, close);
            _turn = places._idle.AddLast(this);
        }

        public Action Close { get; }

        /// <summary>Marks the connection as busy until the result is disposed.</summary>
        public IDisposable Work()
        {
            lock (_places._gate)
            {
                _turn.List?.Remove(_turn);
            }

            return new Answer(this);
        }

        public void Dispose()
        {
            lock (_places._gate)
            {
                Leave();
            }
        }

        public void Leave()
        {
            _places._taken -= _hasLeft ? 0 : 1;
            _hasLeft = true;
            _turn.List?.Remove(_turn);
        }

        private void Rest()
        {
            lock (_places._gate)
            {
                if (!_hasLeft && _turn.List is null)
                {
                    _places._idle.AddLast(_turn);
                }
            }
        }

        private sealed class Answer(Place place) : IDisposable
        {
            public void Dispose() => place.Rest();
        }
    }
}
