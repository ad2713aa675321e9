using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Hosting;

/// <summary>The owner, mode and type of a file, from statx.</summary>
[SupportedOSPlatform("linux")]
public sealed record FileStat(uint Owner, uint Group, UnixFileMode Mode, bool IsSocket = false)
{
    private const int EmptyPath = 0x1000;
    private const uint BasicStats = 0x7ff;

    private const int PermissionBits = 0xfff;
    private const ulong MountRoot = 0x2000;
    private const int KindBits = 0xf000;
    private const int SocketKind = 0xc000;
    private const int FileKind = 0x8000;
    private const int FolderKind = 0x4000;

    // Offsets in struct statx (linux/stat.h), which is 256 bytes on every architecture.
    private const int RecordBytes = 256;
    private const int AttributesOffset = 8;
    private const int LinksOffset = 16;
    private const int OwnerOffset = 20;
    private const int GroupOffset = 24;
    private const int ModeOffset = 28;
    private const int InodeOffset = 32;
    private const int DeviceOffset = 136;

    /// <summary>Whether this is a regular file, not a folder, link, pipe or device.</summary>
    public bool IsFile { get; private init; }

    public bool IsMountPoint { get; private init; }

    public bool IsFolder { get; private init; }

    public ulong Inode { get; private init; }

    /// <summary>The device number. It may change after a reboot.</summary>
    public ulong Device { get; private init; }

    /// <summary>The number of hard links.</summary>
    public uint Links { get; private init; }

    public bool IsSameFile(FileStat? other) => other is not null && (other.Inode, other.Device) == (Inode, Device);

    /// <summary>Describes the open file, regardless of what its path refers to now.</summary>
    /// <exception cref="IOException">statx failed.</exception>
    public static FileStat FromHandle(SafeFileHandle file)
    {
        var record = new byte[RecordBytes];
        return Libc.Statx((int)file.DangerousGetHandle(), "", EmptyPath, BasicStats, record) == 0
            ? Read(record)
            : throw new IOException($"Owner and mode of an open file could not be read: {Libc.LastError()}.");
    }

    /// <summary>Describes the path without following a symbolic link. Returns null if it does not exist.</summary>
    /// <exception cref="IOException">statx failed.</exception>
    public static FileStat? FromPath(string path)
    {
        var record = new byte[RecordBytes];
        if (Libc.Statx(Libc.CurrentFolder, path, Libc.SymlinkNoFollow, BasicStats, record) == 0)
        {
            return Read(record);
        }

        return Marshal.GetLastPInvokeError() is Libc.NoSuchFile or Libc.NotFolder
            ? null
            : throw new IOException($"Owner and mode of {path} could not be read: {Libc.LastError()}.");
    }

    private static FileStat Read(byte[] record)
    {
        var mode = MemoryMarshal.Read<ushort>(record.AsSpan(ModeOffset));
        return new FileStat(
            MemoryMarshal.Read<uint>(record.AsSpan(OwnerOffset)),
            MemoryMarshal.Read<uint>(record.AsSpan(GroupOffset)),
            (UnixFileMode)(mode & PermissionBits),
            (mode & KindBits) == SocketKind
        )
        {
            IsFile = (mode & KindBits) == FileKind,
            IsMountPoint = (MemoryMarshal.Read<ulong>(record.AsSpan(AttributesOffset)) & MountRoot) != 0,
            IsFolder = (mode & KindBits) == FolderKind,
            Inode = MemoryMarshal.Read<ulong>(record.AsSpan(InodeOffset)),
            Device = MemoryMarshal.Read<ulong>(record.AsSpan(DeviceOffset)),
            Links = MemoryMarshal.Read<uint>(record.AsSpan(LinksOffset)),
        };
    }
}
