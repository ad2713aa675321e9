using Pryv.Consensus;

namespace Pryvd.Sessions.Observer;

/// <summary>In-memory ring buffer of the most recently applied log entries, used to serve observers without disk reads.</summary>
/// <param name="applied">The last applied log index when this object is created.</param>
/// <param name="onlyWhileRead">
/// True to buffer log entries only while observer nodes are reading them. A newly connected observer is then served from the log
/// on disk at first. In a cluster under load, buffering unread entries reduced write throughput by 6 % because of garbage
/// collection.
/// </param>
/// <param name="maxEntries">Maximum number of entries.</param>
/// <param name="maxBytes">Maximum total size of the entries.</param>
internal sealed class AppliedTail(
    LogIndex applied,
    bool onlyWhileRead,
    int maxEntries = AppliedTail.DefaultEntries,
    long maxBytes = AppliedTail.DefaultBytes
)
{
    private const int DefaultEntries = 16_384;
    private const long DefaultBytes = 8 << 20;

    private readonly Lock _gate = new();
    private readonly Entry?[] _ring = new Entry?[maxEntries];
    private LogIndex _last = applied;
    private int _count;
    private long _bytes;

    /// <summary>Number of log entries buffered since another node last read from the buffer.</summary>
    private long _unread = onlyWhileRead ? maxEntries : 0;

    public void Add(IReadOnlyList<Entry> entries)
    {
        lock (_gate)
        {
            _unread += entries.Count;
            if (onlyWhileRead && _unread > maxEntries)
            {
                DropAll();
                _last += entries.Count;
                return;
            }

            foreach (var entry in entries)
            {
                if (_count == maxEntries)
                {
                    DropOldest();
                }

                At(entry.Index) = entry;
                (_last, _count, _bytes) = (entry.Index, _count + 1, _bytes + entry.Size);
            }

            while (_bytes > maxBytes)
            {
                DropOldest();
            }
        }
    }

    /// <summary>Empties the buffer after a snapshot has replaced the state.</summary>
    public void Clear(LogIndex snapshot)
    {
        lock (_gate)
        {
            DropAll();
            _last = snapshot;
        }
    }

    /// <summary>
    /// Returns the buffered log entries after the given index, or null if the first of them is no longer buffered. At least one
    /// entry is returned if any exist. An entry reaches the buffer shortly after it is applied to the state.
    /// </summary>
    public IReadOnlyList<Entry>? TryRead(LogIndex after, int remainingBytes)
    {
        lock (_gate)
        {
            _unread = 0;
            if (after < _last - _count)
            {
                return null;
            }

            var found = new List<Entry>();
            for (
                var index = after.Next();
                index <= _last && (found.Count == 0 || remainingBytes >= At(index)!.Size);
                index = index.Next()
            )
            {
                found.Add(At(index)!);
                remainingBytes -= At(index)!.Size;
            }

            return found;
        }
    }

    private void DropAll()
    {
        if (_count > 0)
        {
            Array.Clear(_ring);
            (_count, _bytes) = (0, 0);
        }
    }

    private ref Entry? At(LogIndex index) => ref _ring[index.Value % maxEntries];

    private void DropOldest()
    {
        ref var oldest = ref At(_last - (_count - 1));
        (_count, _bytes) = (_count - 1, _bytes - oldest!.Size);
        oldest = null;
    }
}
