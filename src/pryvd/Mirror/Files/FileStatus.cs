using System.Runtime.InteropServices;

namespace Pryvd.Mirror.Files;

/// <summary>The type bits of a mode. Pipes, sockets and devices have further values.</summary>
internal enum FileType : uint
{
    Folder = 0x4000,
    Regular = 0x8000,
    Symlink = 0xA000,
}

internal readonly record struct Timestamp(long Seconds, uint Nanoseconds)
{
    public long TotalNanoseconds => (Seconds * 1_000_000_000) + Nanoseconds;
}

internal readonly record struct FileId(ulong Device, ulong Inode);

/// <summary>The properties that a file gets at its creation and that never change.</summary>
/// <param name="Device">The number of a device file.</param>
/// <param name="Target">The text of a symbolic link.</param>
internal readonly record struct FileKind(FileType Type, uint Device = 0, string Target = "")
{
    public bool IsFolder => Type == FileType.Folder;

    public bool IsRegular => Type == FileType.Regular;
}

/// <summary>The kernel's struct statx.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal struct FileStatus
{
    public const uint TypeMask = 0xF000;
    public const uint PermissionMask = 0xFFF;

    public const uint HasCreated = 0x800;

    /// <summary>The fields that the file system has filled.</summary>
    [FieldOffset(0)]
    public uint Mask;

    [FieldOffset(4)]
    public uint BlockSize;

    [FieldOffset(16)]
    public uint Links;

    [FieldOffset(20)]
    public uint User;

    [FieldOffset(24)]
    public uint Group;

    [FieldOffset(28)]
    public ushort Mode;

    [FieldOffset(32)]
    public ulong Inode;

    [FieldOffset(40)]
    public long Size;

    [FieldOffset(48)]
    public long Blocks;

    [FieldOffset(64)]
    public Timestamp Accessed;

    [FieldOffset(80)]
    public Timestamp Created;

    [FieldOffset(96)]
    public Timestamp Changed;

    [FieldOffset(112)]
    public Timestamp Modified;

    [FieldOffset(128)]
    public uint Major;

    [FieldOffset(132)]
    public uint Minor;

    [FieldOffset(136)]
    public ulong Disk;

    public readonly FileType Type => (FileType)(Mode & TypeMask);

    public readonly uint Permissions => Mode & PermissionMask;

    /// <summary>When the file was created on this disk, or 0 if the disk stores no such time.</summary>
    public readonly long BornNs => (Mask & HasCreated) == 0 ? 0 : Created.TotalNanoseconds;

    public readonly FileId Id => new(Disk, Inode);

    /// <summary>The number of a device file, in the encoding of mknod.</summary>
    public readonly uint Device => (Minor & 0xFF) | (Major << 8) | ((Minor & ~0xFFu) << 12);
}

/// <summary>The magic numbers of the file systems that need special care.</summary>
internal enum DiskType : long
{
    Ext4 = 0xEF53,
    Xfs = 0x58465342,
    Zfs = 0x2FC12FC1,
}

/// <summary>The C library's struct statvfs.</summary>
[StructLayout(LayoutKind.Sequential, Size = 112)]
internal struct DiskStatus
{
    public long BlockSize;
    public long FragmentSize;
    public long Blocks;
    public long FreeBlocks;
    public long AvailableBlocks;
    public long Files;
    public long FreeFiles;
    public long AvailableFiles;
    public long Id;
    public long Flags;
    public long MaxNameLength;
}
