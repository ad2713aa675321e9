using Pryvd.Hosting;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>Recomputes the digest from the stored rows.</summary>
internal static class DigestCheck
{
    public static MultisetHash Recompute(Database database) =>
        Schema.TablesIn(database).Aggregate(default(MultisetHash), (digest, table) => Recompute(database, table, digest));

    /// <summary>
    /// Compares the rows with the stored digest in one read transaction, so concurrent writes do not interfere.
    /// </summary>
    /// <exception cref="StoreException">The digests differ.</exception>
    public static bool Require(Database database, string path)
    {
        database.Execute("BEGIN");
        try
        {
            var (written, found) = (AppliedRow.Read(database).Digest, Recompute(database));
            return written == found
                ? true
                : throw new StoreException(
                    $"{path} is damaged: its rows have digest {found}, but were written with {written}. The node has stopped using it. "
                        + $"Check the disk, then fetch the state again: {ResyncAdvice.HowTo(Path.GetDirectoryName(path)!)}"
                );
        }
        finally
        {
            database.Execute("ROLLBACK");
        }
    }

    private static MultisetHash Recompute(Database database, Table table, MultisetHash digest)
    {
        using var rows = database.PrepareOnce($"SELECT key, value FROM {table.Name}");
        while (rows.Step())
        {
            digest = digest.Add(RowHash.Compute(table, rows.Utf8(0), rows.Utf8(1)));
        }

        return digest;
    }
}
