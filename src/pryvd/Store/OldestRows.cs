namespace Pryvd.Store;

/// <summary>
/// Caches the oldest rows of a table, read ahead in pages, so that checking them before each command is cheap. New rows are
/// inserted in sort order, so every node sees the same oldest rows regardless of how far it has read ahead.
/// </summary>
/// <param name="mostKnown">Maximum number of rows in memory. Further rows are read from disk when they become the oldest, which
/// blocks commands.</param>
/// <param name="comeInOrder">Whether each new row sorts after all others. The newest rows are then cached too, and once reading
/// has closed the gap before them, no more reads are needed.</param>
/// <param name="page">Returns up to <see cref="PageSize"/> rows, in order, after the given one. The default value sorts before
/// all rows.</param>
internal sealed class OldestRows<T>(int mostKnown, bool comeInOrder, Func<T, List<T>> page) where T : struct, IComparable<T>
{
    /// <summary>
    /// Kept small because reading a page blocks commands on all nodes at the same time. Reading 4,000 events took 10 ms.
    /// </summary>
    public const int PageSize = 1_024;

    private readonly List<T> _known = [];

    /// <summary>Index of the oldest row. The entries before it have been deleted.</summary>
    private int _first;

    /// <summary>
    /// Index at which the newest rows start. Unless the cache is complete, the rows between them and the earlier entries are only
    /// on disk.
    /// </summary>
    private int _gap;
    private T _lastBeforeGap;
    private bool _isWhole;

    private int Count => _known.Count - _first;

    /// <summary>
    /// Returns the row at a zero-based position, oldest first, or null if there are not that many. Pages are read on demand.
    /// </summary>
    public T? At(int number)
    {
        while (_first + number >= _gap && !_isWhole)
        {
            ReadPage();
        }

        return number < Count ? _known[_first + number] : null;
    }

    public void Added(T item)
    {
        var isNewest = item.CompareTo(_lastBeforeGap) > 0;
        if (isNewest && Count >= mostKnown)
        {
            _known.RemoveRange(_gap, _known.Count - _gap);
            _isWhole = false;
        }
        else if (_isWhole || !isNewest)
        {
            TakeIn(item);
            _lastBeforeGap = isNewest ? item : _lastBeforeGap;
        }
        else if (comeInOrder)
        {
            _known.Add(item);
        }
    }

    /// <summary>Must be called for every deleted row. Only the oldest row is ever deleted.</summary>
    public void DeletedOldest()
    {
        _first++;
        if (_first == _known.Count || (_first >= PageSize && _first >= Count / 4))
        {
            _known.RemoveRange(0, _first);
            (_gap, _first) = (_gap - _first, 0);
        }
    }

    private void TakeIn(T item)
    {
        var place = _gap;
        while (place > _first && _known[place - 1].CompareTo(item) > 0)
        {
            place--;
        }

        _known.Insert(place, item);
        _gap++;
    }

    private void ReadPage()
    {
        var rows = page(_lastBeforeGap);
        _isWhole = rows.Count < PageSize;
        if (_gap < _known.Count && rows.FindIndex(row => row.CompareTo(_known[_gap]) >= 0) is var met and >= 0)
        {
            rows.RemoveRange(met, rows.Count - met);
            _isWhole = true;
        }

        _known.InsertRange(_gap, rows);
        _gap = _isWhole ? _known.Count : _gap + rows.Count;
        _lastBeforeGap = _gap > _first ? _known[_gap - 1] : _lastBeforeGap;
    }
}
