namespace Pryvd.Model.Rows;

/// <summary>A replicated table. Every row has a text key and a JSON value.</summary>
/// <param name="number">The table's index in <see cref="Tables.All"/>.</param>
/// <param name="name">The table name, as used on disk and in the hash of the replicated state.</param>
public class Table(int number, string name)
{
    public int Number => number;

    public string Name => name;

    /// <summary>Adds rows from disk to the in-memory state. Does nothing for a disk-only table.</summary>
    public virtual ClusterState Load(ClusterState state, IEnumerable<KeyValuePair<string, string>> rows) => state;

    public override string ToString() => name;
}

/// <summary>A table whose rows are also kept in memory.</summary>
/// <param name="key">Returns the row's key.</param>
/// <param name="write">Returns the row's value as <see cref="CanonicalJson"/>.</param>
/// <param name="read">Parses a row from its key and value.</param>
/// <param name="put">Adds a row to the in-memory state.</param>
/// <param name="remove">Removes a row from the in-memory state.</param>
public sealed class Table<T>(
    int number,
    string name,
    Func<T, string> key,
    Func<T, byte[]> write,
    Func<string, string, T> read,
    Func<ClusterState, T, ClusterState> put,
    Func<ClusterState, T, ClusterState> remove
) : Table(number, name)
{
    public override ClusterState Load(ClusterState state, IEnumerable<KeyValuePair<string, string>> rows) =>
        rows.Aggregate(state, (all, row) => put(all, read(row.Key, row.Value)));

    public ClusterState Put(ClusterState state, T item, RowChanges changes)
    {
        changes.Put(this, key(item), write(item), isNew: false);
        return put(state, item);
    }

    public ClusterState Remove(ClusterState state, T item, RowChanges changes)
    {
        changes.Delete(this, key(item));
        return remove(state, item);
    }
}
