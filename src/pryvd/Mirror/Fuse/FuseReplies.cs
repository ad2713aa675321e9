using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Fuse;

/// <summary>Encodes the structures of linux/fuse.h that replies contain.</summary>
internal static class FuseReplies
{
    /// <summary>Nothing writes behind the mount, so the kernel learns of each change.</summary>
    private const long CacheSeconds = 86_400;

    /// <summary>Writes a fuse_init_out.</summary>
    public static void WriteInit(this ByteWriter reply, InitIn kernel, InitFlags features, ushort maxBackgroundRequests)
    {
        var maxPages = (uint)(FuseMount.MaxTransferBytes / Environment.SystemPageSize);
        reply.Write(
            new InitOut(
                Major: 7,
                Minor: 37,
                kernel.MaxReadAhead,
                features,
                MaxBackground: maxBackgroundRequests,
                CongestionThreshold: maxBackgroundRequests,
                FuseMount.MaxTransferBytes,
                TimeGranularity: 1,
                maxPages
            )
        );
        reply.Extend(32).Clear();
    }

    /// <summary>Writes the value of an extended attribute, or a list of their names.</summary>
    /// <param name="maxBytes">0 asks only for the length.</param>
    public static Errno WriteValue(this ByteWriter reply, int maxBytes, byte[]? value)
    {
        if (value is null)
        {
            return Errno.NoData;
        }

        if (maxBytes == 0)
        {
            reply.Write<long>(value.Length);
            return Errno.None;
        }

        reply.WriteRaw(value);
        return value.Length <= maxBytes ? Errno.None : Errno.Range;
    }

    /// <summary>Writes a fuse_entry_out. Node 0 means that the name does not exist.</summary>
    public static ByteWriter WriteEntry(this ByteWriter reply, ulong node, in FileStatus status, bool cachesAttributes = true) =>
        reply.Write(node).Write(0L).Write(CacheSeconds).WriteAttributes(status, cachesAttributes);

    /// <summary>Writes a fuse_attr_out.</summary>
    public static ByteWriter WriteAttributes(this ByteWriter reply, in FileStatus status, bool isCached = true)
    {
        reply.Write(isCached ? CacheSeconds : 0).Write(0L).Write(status.Inode).Write(status.Size).Write(status.Blocks);
        reply.Write(status.Accessed.Seconds).Write(status.Modified.Seconds).Write(status.Changed.Seconds);
        reply.Write(status.Accessed.Nanoseconds).Write(status.Modified.Nanoseconds).Write(status.Changed.Nanoseconds);
        reply.Write<uint>(status.Mode).Write(status.Links).Write(status.User).Write(status.Group);
        return reply.Write(status.Device).Write(status.BlockSize).Write(0);
    }

    /// <summary>Writes a fuse_statx_out, which ends with a struct statx.</summary>
    public static void WriteStatus(this ByteWriter reply, in FileStatus status)
    {
        reply.Write(CacheSeconds).Extend(24).Clear();
        reply.Write(status);
    }

    /// <summary>Writes a fuse_open_out. Requests name their node, so there is no handle.</summary>
    public static void WriteOpened(this ByteWriter reply, bool keepsCache)
    {
        const uint keepCache = 2;
        reply.Write(0L).Write(keepsCache ? keepCache : 0).Write(0);
    }

    /// <summary>Writes a fuse_statfs_out.</summary>
    public static void WriteDisk(this ByteWriter reply, in DiskStatus disk)
    {
        reply.Write(disk.Blocks).Write(disk.FreeBlocks).Write(disk.AvailableBlocks).Write(disk.Files).Write(disk.FreeFiles);
        reply.Write((uint)disk.BlockSize).Write((uint)disk.MaxNameLength).Write((uint)disk.FragmentSize).Extend(28).Clear();
    }

    /// <summary>Writes a fuse_dirent for as many entries as fit.</summary>
    public static void WriteFolderEntries(this ByteWriter reply, ReadOnlySpan<byte> entries, int maxBytes)
    {
        for (var end = reply.Length + maxBytes; !entries.IsEmpty; )
        {
            var entry = FolderEntry.Take(ref entries);
            if (!reply.TryWriteFolderEntry(entry.Inode, entry.NextOffset, entry.Type, entry.Name, end))
            {
                return;
            }
        }
    }

    /// <summary>Writes a fuse_dirent, unless the reply would become longer than <paramref name="end"/>.</summary>
    public static bool TryWriteFolderEntry(
        this ByteWriter reply,
        ulong inode,
        long next,
        uint type,
        ReadOnlySpan<byte> name,
        int end
    )
    {
        const int headerBytes = 24;
        var padding = -name.Length & 7;
        if (reply.Length + headerBytes + name.Length + padding > end)
        {
            return false;
        }

        reply.Write(inode).Write(next).Write(name.Length).Write(type).WriteRaw(name).Extend(padding).Clear();
        return true;
    }
}
