namespace Pryvd.Store;

/// <summary>
/// Caches the oldest rows of a table, because every applied command checks whether those rows can be pruned. Rows are read in
/// pages and kept sorted, so all nodes see the same oldest rows.
/// </summary>
/// <param name="maxCached">
/// Maximum number of rows in memory. Further rows are read from disk on demand, and no commands are applied during that read.
/// </param>
/// <param name="isAppendOnly">
/// Whether each new row sorts after all others. If so, new rows are cached too, and no disk reads are needed once all older rows
/// are loaded.
/// </param>
/// <param name="readPage">
/// Returns up to <see cref="PageSize"/> rows, in order, after the given row. Passing the type's default value returns the first
/// page.
/// </param>
internal sealed class OldestRowCache<T>(int maxCached, bool isAppendOnly, Func<T, List<T>> readPage)
    where T : struct, IComparable<T>
{
    /// <summary>
    /// Number of rows read from disk at once. The number is small because all nodes do this read at the same log entry, so the
    /// whole cluster pauses until it finishes. Reading 4,000 events took 10 ms.
    /// </summary>
    public const int PageSize = 1_024;

    private readonly List<T> _cached = [];

    /// <summary>Index of the first valid row in the cache list. The rows before it have been deleted.</summary>
    private int _first;

    /// <summary>
    /// The cache holds the table's oldest rows, then its newest rows. This is the index where the newest rows start. Any rows in
    /// between exist only on disk.
    /// </summary>
    private int _gap;
    private T _lastBeforeGap;
    private bool _isComplete;

    private int Count => _cached.Count - _first;

    /// <summary>
    /// Returns the row at a zero-based position, oldest first, or null if there are not that many. Pages are read on demand.
    /// </summary>
    public T? At(int number)
    {
        while (_first + number >= _gap && !_isComplete)
        {
            ReadPage();
        }

        return number < Count ? _cached[_first + number] : null;
    }

    public void Added(T item)
    {
        var isNewest = item.CompareTo(_lastBeforeGap) > 0;
        if (isNewest && Count >= maxCached)
        {
            _cached.RemoveRange(_gap, _cached.Count - _gap);
            _isComplete = false;
        }
        else if (_isComplete || !isNewest)
        {
            InsertSorted(item);
            _lastBeforeGap = isNewest ? item : _lastBeforeGap;
        }
        else if (isAppendOnly)
        {
            _cached.Add(item);
        }
    }

    /// <summary>
    /// Removes the oldest row from the cache. Call this for every row deleted from the table; rows are always deleted oldest
    /// first.
    /// </summary>
    public void DeletedOldest()
    {
        _first++;
        if (_first == _cached.Count || (_first >= PageSize && _first >= Count / 4))
        {
            _cached.RemoveRange(0, _first);
            (_gap, _first) = (_gap - _first, 0);
        }
    }

    private void InsertSorted(T item)
    {
        var index = _gap;
        while (index > _first && _cached[index - 1].CompareTo(item) > 0)
        {
            index--;
        }

        _cached.Insert(index, item);
        _gap++;
    }

    private void ReadPage()
    {
        var rows = readPage(_lastBeforeGap);
        _isComplete = rows.Count < PageSize;
        if (_gap < _cached.Count && rows.FindIndex(row => row.CompareTo(_cached[_gap]) >= 0) is var overlap and >= 0)
        {
            rows.RemoveRange(overlap, rows.Count - overlap);
            _isComplete = true;
        }

        _cached.InsertRange(_gap, rows);
        _gap = _isComplete ? _cached.Count : _gap + rows.Count;
        _lastBeforeGap = _gap > _first ? _cached[_gap - 1] : _lastBeforeGap;
    }
}
