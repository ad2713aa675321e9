using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Reads the extents of a file from the metadata tree of its Btrfs subvolume. FIEMAP is several times slower, because it looks up
/// the other users of each extent, and it cannot identify the parts of a compressed extent. Unflushed writes are missing from the
/// tree, so this class is reliable only for snapshots.
/// </summary>
internal static class BtrfsExtents
{
    // BTRFS_IOC_TREE_SEARCH_V2 and the layout of its argument, from linux/btrfs.h.
    private const uint SearchRequest = 0xc0709411;
    private const int CountOffset = 64;
    private const int ResultOffset = 112;
    private const int ResultBytes = 64 << 10;

    // Each result is a struct btrfs_ioctl_search_header, followed by a struct btrfs_file_extent_item (linux/btrfs_tree.h).
    private const int FileOffsetOffset = 16;
    private const int ItemLengthOffset = 28;
    private const int HeaderBytes = 32;
    private const int TypeOffset = 20;
    private const int AreaOffset = 21;
    private const int OffsetInAreaOffset = 37;
    private const int LengthOffset = 45;

    private const long ExtentDataKey = 108;
    private const byte InlineType = 0;
    private const byte RegularType = 1;

    /// <summary>Inline data starts at offset 0 and is at most as large as the largest sector.</summary>
    private const long MaxInlineBytes = 64 << 10;

    /// <summary>Whether this process may search the tree, which needs CAP_SYS_ADMIN.</summary>
    public static bool AreReadable(SafeFileHandle file) =>
        Search(file, inode: 0, offset: 0, new byte[ResultOffset + HeaderBytes]) is not null;

    /// <summary>
    /// Lists the extents in order. Holes and preallocated space read as zeros, so they all have the address 0. Inline data has no
    /// address and is left out.
    /// </summary>
    /// <exception cref="IOException">The tree cannot be read.</exception>
    public static IEnumerable<Extent> Read(SafeFileHandle file)
    {
        var (inode, buffer) = (DiskFolder.StatHandle(file).Inode, new byte[ResultOffset + ResultBytes]);
        var zerosFrom = 0L;
        for (long next = 0, count = 1; count > 0; )
        {
            count = Search(file, inode, next, buffer)
                ?? throw new IOException($"The extents of a file could not be read: {Libc.LastError()}.");
            for (int number = 0, header = ResultOffset; number < count; number++)
            {
                var (start, item) = (BitConverter.ToInt64(buffer, header + FileOffsetOffset), header + HeaderBytes);
                if (buffer[item + TypeOffset] == InlineType)
                {
                    zerosFrom = MaxInlineBytes;
                }
                else if (
                    buffer[item + TypeOffset] == RegularType
                    && BitConverter.ToInt64(buffer, item + AreaOffset) is var area and not 0
                )
                {
                    if (zerosFrom < start)
                    {
                        yield return new Extent(zerosFrom, start, Area: 0, Shift: 0);
                    }

                    var end = start + BitConverter.ToInt64(buffer, item + LengthOffset);
                    yield return new Extent(start, end, area, BitConverter.ToInt64(buffer, item + OffsetInAreaOffset) - start);
                    zerosFrom = end;
                }

                next = start + 1;
                header = item + BitConverter.ToInt32(buffer, header + ItemLengthOffset);
            }
        }

        yield return new Extent(zerosFrom, long.MaxValue, Area: 0, Shift: 0);
    }

    /// <summary>Fills the buffer with the extents of an inode that start at or after an offset.</summary>
    /// <returns>The number of results, or null if the kernel refuses.</returns>
    private static int? Search(SafeFileHandle file, ulong inode, long offset, byte[] buffer)
    {
        const long ownSubvolume = 0;
        const long unlimited = -1;
        const long onlyExtents = ExtentDataKey | (ExtentDataKey << 32);
        ReadOnlySpan<long> key =
        [
            ownSubvolume,
            (long)inode,
            (long)inode,
            offset,
            unlimited,
            0,
            unlimited,
            onlyExtents,
            int.MaxValue,
        ];
        buffer.AsSpan(0, ResultOffset).Clear();
        MemoryMarshal.AsBytes(key).CopyTo(buffer);
        MemoryMarshal.Write(buffer.AsSpan(ResultOffset - sizeof(long)), (long)(buffer.Length - ResultOffset));
        return Libc.Ioctl(file, SearchRequest, buffer) == 0 ? BitConverter.ToInt32(buffer, CountOffset) : null;
    }
}
