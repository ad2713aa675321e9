using System.IO.Hashing;
using Pryvd.Mirror.Files;

namespace Pryvd.Mirror.Wire;

/// <summary>Reads a file range by range, as both ends do to compare it.</summary>
internal sealed class BlockHashes
{
    public const int BlockBytes = 16 << 10;
    public const int RangeBytes = 64 * BlockBytes;

    private readonly byte[] _buffer = new byte[RangeBytes];

    /// <summary>Trailing zeros do not count, so the end of a file equals a hole. A block of zeros has the hash 0.</summary>
    public static UInt128 Hash(ReadOnlySpan<byte> block)
    {
        var length = block.LastIndexOfAnyExcept((byte)0) + 1;
        return length == 0 ? 0 : XxHash128.HashToUInt128(block[..length]);
    }

    public static ReadOnlySpan<byte> BlockAt(ReadOnlySpan<byte> range, int start) =>
        start < range.Length ? range[start..Math.Min(range.Length, start + BlockBytes)] : [];

    /// <summary>Returns the content of a range, which is empty for a hole and valid until the next call.</summary>
    public ReadOnlySpan<byte> Read(Descriptor file, long offset)
    {
        // Callers hold the file's lock, and ZFS looks for holes in a modified file only after a sync of its pool.
        if (file.StatDiskType() != DiskType.Zfs && file.NextData(offset) - offset >= RangeBytes)
        {
            return [];
        }

        var count = file.Read(_buffer, offset);
        if (count == RangeBytes)
        {
            file.DropCache(offset, count);
        }

        return _buffer.AsSpan(0, count);
    }
}
