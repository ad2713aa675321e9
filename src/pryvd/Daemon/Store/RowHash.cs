using System.IO.Hashing;
using System.Text;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>The XXH128 hash of a row's table, key and value.</summary>
internal static class RowHash
{
    /// <summary>
    /// One hash seed per table. Seeds are derived from the table names, so adding a table does not change existing hashes.
    /// </summary>
    private static readonly long[] Seeds =
    [
        .. Tables.All.Select(table => (long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(table.Name))),
    ];

    public static UInt128 Compute(Table table, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        XxHash128.HashToUInt128(value, (long)XxHash3.HashToUInt64(key, Seeds[table.Number]));
}
