using System.Runtime.InteropServices;

namespace Pryvd.Backup.Snapshots;

/// <summary>The statx result for a file, folder or other directory entry.</summary>
/// <param name="Changed">The ctime in nanoseconds, which no program can set.</param>
/// <param name="Written">The mtime in nanoseconds, which programs can set freely.</param>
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

    private const long NanosPerSecond = 1_000_000_000;
    private const int BytesPerBlock = 512;
    private const uint KindBits = 0xf000;

    public bool IsFolder => (Mode & KindBits) == 0x4000;

    public bool IsFile => (Mode & KindBits) == 0x8000;

    public bool IsLink => (Mode & KindBits) == 0xa000;

    public bool IsSameInode(DiskEntry other) =>
        (Inode, Device, Mode & KindBits) == (other.Inode, other.Device, other.Mode & KindBits);

    /// <summary>The mtime in the format of <see cref="DiskCalls.SetTimes"/>, used as both access and modification time.</summary>
    public long[] Times =>
        [Written / NanosPerSecond, Written % NanosPerSecond, Written / NanosPerSecond, Written % NanosPerSecond];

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
        );

    private static long TimeAt(ReadOnlySpan<byte> time) =>
        (MemoryMarshal.Read<long>(time) * NanosPerSecond) + MemoryMarshal.Read<uint>(time[8..]);
}
