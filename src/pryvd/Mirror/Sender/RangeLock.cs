namespace Pryvd.Mirror.Sender;

/// <summary>Locks ranges of one file. Overlapping ranges are granted in the order of their requests. It is not reentrant.</summary>
internal sealed class RangeLock
{
    /// <summary>The ranges that are held or awaited, oldest first.</summary>
    private readonly List<Request> _requests = [];

    /// <summary>Without arguments, locks the whole file with its metadata.</summary>
    public IDisposable Enter(long start = 0, long end = long.MaxValue)
    {
        var request = new Request(this, start, end);
        lock (_requests)
        {
            _requests.Add(request);
            while (IsBlocked(request))
            {
                Monitor.Wait(_requests);
            }
        }

        return request;
    }

    private bool IsBlocked(Request request) => _requests.Find(other => other == request || other.Overlaps(request)) != request;

    private void Exit(Request request)
    {
        lock (_requests)
        {
            _requests.Remove(request);
            if (_requests.Exists(request.Overlaps))
            {
                Monitor.PulseAll(_requests);
            }
        }
    }

    private sealed class Request(RangeLock owner, long start, long end) : IDisposable
    {
        private long Start => start;

        private long End => end;

        public bool Overlaps(Request other) => Start < other.End && other.Start < End;

        public void Dispose() => owner.Exit(this);
    }
}
