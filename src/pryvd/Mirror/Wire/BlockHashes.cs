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

    /// <summary>Like the other overload, but an unreadable block does not fail the range.</summary>
    /// <param name="unreadable">Has one bit for each block that could not be read. Its content is undefined.</param>
    public ReadOnlySpan<byte> Read(Descriptor file, long offset, out ulong unreadable)
    {
        unreadable = 0;
        try
        {
            return Read(file, offset);
        }
        catch (PosixException failure) when (failure.Error == Errno.InputOutput)
        {
            var range = _buffer.AsSpan(0, (int)Math.Clamp(file.Stat().Size - offset, 0, RangeBytes));
            for (var start = 0; start < range.Length; start += BlockBytes)
            {
                var isRead = TryRead(file, range[start..Math.Min(range.Length, start + BlockBytes)], offset + start) >= 0;
                unreadable |= isRead ? 0 : 1UL << (start / BlockBytes);
            }

            return range;
        }
    }

    public static bool IsUnreadable(ulong unreadable, int start) => (unreadable & (1UL << (start / BlockBytes))) != 0;

    /// <returns>The number of bytes, or -1 if the disk cannot read them.</returns>
    public static int TryRead(Descriptor file, Span<byte> buffer, long offset)
    {
        try
        {
            return file.Read(buffer, offset);
        }
        catch (PosixException failure) when (failure.Error == Errno.InputOutput)
        {
            return -1;
        }
    }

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
