using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Finds the inodes of a Btrfs subvolume that may have changed since a generation. Btrfs stores a generation in each node of its
/// trees, so the search takes time in proportion to the changes. Unflushed writes are missing from the tree.
/// </summary>
internal static class BtrfsChanges
{
    // BTRFS_IOC_TREE_SEARCH_V2 and the layout of its argument and results, from linux/btrfs.h.
    private const uint SearchRequest = 0xc0709411;
    private const int CountOffset = 64;
    private const int ResultOffset = 112;
    private const int ResultBytes = 256 << 10;
    private const int InodeOffset = 8;
    private const int ItemLengthOffset = 28;
    private const int HeaderBytes = 32;

    /// <summary>Higher numbers belong to the file system's own records.</summary>
    private const long LastInode = -256;

    /// <summary>Returns a superset of the changed inodes, or null if the kernel refuses. The search needs CAP_SYS_ADMIN.</summary>
    public static HashSet<ulong>? FindAfter(SafeFileHandle subvolume, long generation)
    {
        const long ownSubvolume = 0;
        const long unlimited = -1;
        const long allTypes = (long)byte.MaxValue << 32;
        var (inodes, buffer) = (new HashSet<ulong>(), new byte[ResultOffset + ResultBytes]);
        for (var next = 0L; ; )
        {
            ReadOnlySpan<long> key =
            [
                ownSubvolume,
                next,
                LastInode,
                0,
                unlimited,
                generation + 1,
                unlimited,
                allTypes,
                int.MaxValue,
            ];
            buffer.AsSpan(0, ResultOffset).Clear();
            MemoryMarshal.AsBytes(key).CopyTo(buffer);
            MemoryMarshal.Write(buffer.AsSpan(ResultOffset - sizeof(long)), (long)ResultBytes);
            if (Libc.Ioctl(subvolume, SearchRequest, buffer) != 0)
            {
                return null;
            }

            var count = BitConverter.ToInt32(buffer, CountOffset);
            if (count == 0)
            {
                return inodes;
            }

            for (int number = 0, header = ResultOffset; number < count; number++)
            {
                var inode = BitConverter.ToInt64(buffer, header + InodeOffset);
                inodes.Add((ulong)inode);
                next = inode + 1;
                header += HeaderBytes + BitConverter.ToInt32(buffer, header + ItemLengthOffset);
            }
        }
    }
}
