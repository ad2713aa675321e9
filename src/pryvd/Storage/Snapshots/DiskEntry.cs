using System.Runtime.InteropServices;

namespace Pryvd.Snapshots;

/// <summary>The statx result for a file, folder or other directory entry.</summary>
/// <param name="Changed">The ctime in nanoseconds, which no program can set.</param>
/// <param name="Written">The mtime as a <see cref="FileTime"/>, which programs can set freely.</param>
/// <param name="Bytes">The allocated disk space.</param>
internal sealed record DiskEntry(
    ulong Inode,
    uint Device,
    uint Mode,
    uint User,
    uint Group,
    uint Links,
    long Length,
    long Bytes,
    long Changed,
    long Written
)
{
    public const int RecordBytes = 256;
    public const uint BasicStatsMask = 0x7ff;
    public const uint KindBits = 0xf000;
    public const uint FolderKind = 0x4000;
    public const uint FileKind = 0x8000;
    public const uint LinkKind = 0xa000;

    private const int BytesPerBlock = 512;

    /// <summary>The major and minor number of a device file, as mknod takes them.</summary>
    public ulong NodeDevice { get; init; }

    public bool IsFolder => (Mode & KindBits) == FolderKind;

    public bool IsFile => (Mode & KindBits) == FileKind;

    public bool IsLink => (Mode & KindBits) == LinkKind;

    public bool IsSameInode(DiskEntry other) =>
        (Inode, Device, Mode & KindBits) == (other.Inode, other.Device, other.Mode & KindBits);

    /// <summary>Reads struct statx (linux/stat.h), which is the same on every architecture.</summary>
    public static DiskEntry Read(ReadOnlySpan<byte> record) =>
        new(
            MemoryMarshal.Read<ulong>(record[32..]),
            (MemoryMarshal.Read<uint>(record[136..]) << 20) | MemoryMarshal.Read<uint>(record[140..]),
            MemoryMarshal.Read<ushort>(record[28..]),
            MemoryMarshal.Read<uint>(record[20..]),
            MemoryMarshal.Read<uint>(record[24..]),
            MemoryMarshal.Read<uint>(record[16..]),
            MemoryMarshal.Read<long>(record[40..]),
            MemoryMarshal.Read<long>(record[48..]) * BytesPerBlock,
            TimeAt(record[96..]),
            TimeAt(record[112..])
        )
        {
            NodeDevice = MakeDevice(MemoryMarshal.Read<uint>(record[128..]), MemoryMarshal.Read<uint>(record[132..])),
        };

    private static ulong MakeDevice(ulong major, ulong minor) => (major << 8) | (minor & 0xff) | ((minor & ~0xffUL) << 12);

    private static long TimeAt(ReadOnlySpan<byte> time) =>
        FileTime.Pack(MemoryMarshal.Read<long>(time), MemoryMarshal.Read<uint>(time[8..]));
}
