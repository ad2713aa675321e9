using System.IO.Hashing;

namespace Pryvd.Store;

/// <summary>Compares keys of rows byte by byte, as SQLite does.</summary>
internal sealed class RowKeyComparer : IComparer<byte[]>, IEqualityComparer<byte[]>
{
    public static readonly RowKeyComparer Instance = new();

    public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

    public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

    public int GetHashCode(byte[] obj) => (int)XxHash3.HashToUInt64(obj);
}
