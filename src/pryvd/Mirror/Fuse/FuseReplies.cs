using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Fuse;

/// <summary>Encodes the structures of linux/fuse.h that replies contain.</summary>
internal static class FuseReplies
{
    /// <summary>Nothing writes behind the mount, so the kernel learns of each change.</summary>
    private const long CacheSeconds = 86_400;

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
        const int headerBytes = 24;
        while (!entries.IsEmpty)
        {
            var entry = FolderEntry.Take(ref entries);
            var padding = -entry.Name.Length & 7;
            maxBytes -= headerBytes + entry.Name.Length + padding;
            if (maxBytes < 0)
            {
                return;
            }

            reply.Write(entry.Inode).Write(entry.NextOffset).Write(entry.Name.Length).Write<uint>(entry.Type);
            reply.WriteRaw(entry.Name).Extend(padding).Clear();
        }
    }
}
