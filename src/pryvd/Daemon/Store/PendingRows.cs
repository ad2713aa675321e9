using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// The row changes from several applied log entries, to be written in one transaction. If a key is changed several times, only
/// the newest change is kept.
/// </summary>
internal sealed class PendingRows
{
    /// <summary>Memory overhead of a row's two arrays, in bytes.</summary>
    private const int RowOverhead = 48;

    private readonly Dictionary<byte[], RowChange>[] _tables =
    [
        .. Tables.All.Select(_ => new Dictionary<byte[], RowChange>(RowKeyComparer.Instance)),
    ];

    /// <summary>
    /// The log position that the database reaches once these rows are written. Null until the changes of a log entry are added.
    /// </summary>
    public StoreProgress? StoreProgress { get; private set; }

    /// <summary>Memory used by the rows, in bytes. This includes old versions of rows that were changed again.</summary>
    public long Bytes { get; private set; }

    public void Add(RowChanges? changes, StoreProgress progress)
    {
        for (var i = 0; i < changes?.Count; i++)
        {
            Add(changes[i]);
        }

        StoreProgress = progress;
    }

    /// <summary>The rows of a table, by key.</summary>
    public IReadOnlyDictionary<byte[], RowChange> ForTable(Table table) => _tables[table.Number];

    /// <summary>
    /// Adds a change, replacing any earlier change of the same key. A row that is inserted and deleted within the batch is never
    /// written.
    /// </summary>
    private void Add(RowChange change)
    {
        var rows = _tables[change.Table.Number];
        if (rows.TryGetValue(change.Key, out var earlier))
        {
            change = change with { IsNew = earlier.IsNew };
        }

        if (change is { IsNew: true, IsDeleted: true })
        {
            rows.Remove(change.Key);
        }
        else
        {
            rows[change.Key] = change;
        }

        Bytes += change.Key.Length + change.Value.Length + RowOverhead;
    }
}
