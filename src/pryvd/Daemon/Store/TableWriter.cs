using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>Writes and deletes the rows of one table, and updates the digest accordingly.</summary>
internal sealed class TableWriter(Database database, Table table)
{
    private readonly Statement _get = database.Prepare($"SELECT value FROM {table.Name} WHERE key = ?1");
    private readonly Statement _add = database.Prepare($"INSERT INTO {table.Name} (key, value) VALUES (?1, ?2)");
    private readonly Statement _put = database.Prepare($"INSERT OR REPLACE INTO {table.Name} (key, value) VALUES (?1, ?2)");
    private readonly Statement _delete = database.Prepare($"DELETE FROM {table.Name} WHERE key = ?1");

    /// <summary>Writes the rows in key order, so that rows that are adjacent on disk are written together.</summary>
    public MultisetHash Write(IReadOnlyDictionary<byte[], RowChange> rows, MultisetHash digest)
    {
        foreach (var row in rows.Values.OrderBy(row => row.Key, RowKeyComparer.Instance))
        {
            digest = row.IsNew ? digest : WithoutOld(row.Key, digest);
            if (row.IsDeleted)
            {
                _delete.Bind(1, row.Key).Run();
            }
            else
            {
                digest = digest.Add(RowHash.Compute(table, row.Key, row.Value));

                // Use a plain INSERT for a new row, so that the write fails if the key unexpectedly exists. Overwriting the
                // existing row would leave that row's hash in the digest forever.
                (row.IsNew ? _add : _put).Bind(1, row.Key).Bind(2, row.Value).Run();
            }
        }

        return digest;
    }

    private MultisetHash WithoutOld(byte[] key, MultisetHash digest)
    {
        if (_get.Bind(1, key).Step())
        {
            digest = digest.Remove(RowHash.Compute(table, key, _get.Utf8(0)));
            _get.Reset();
        }

        return digest;
    }
}

/// <summary>Writes replicated rows to disk. No other class changes these rows.</summary>
internal sealed class RowWriter(Database database)
{
    private readonly TableWriter[] _tables = [.. Tables.All.Select(table => new TableWriter(database, table))];

    /// <summary>Writes the changes and returns the resulting digest.</summary>
    public MultisetHash Write(PendingRows rows, MultisetHash digest)
    {
        foreach (var table in Tables.All)
        {
            digest = _tables[table.Number].Write(rows.ForTable(table), digest);
        }

        return digest;
    }
}
