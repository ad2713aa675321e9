using static Pryvd.Mirror.Files.Posix;

namespace Pryvd.Mirror.Files;

/// <summary>The space that a file has on its disk. Unlike its content, that includes ranges that are reserved and not written.</summary>
internal static unsafe class Allocation
{
    public const int KeepSize = 0x01;

    private const uint MapExtents = 0xC020660B;
    private const int ExtentsPerCall = 64;

    // The layouts of struct fiemap and struct fiemap_extent, in words of eight bytes.
    private const int HeaderWords = 4;
    private const int ExtentWords = 7;

    public static void Reserve(this Descriptor file, long offset, long length) =>
        Check(fallocate(file.Number, KeepSize, offset, length), "fallocate");

    /// <summary>Returns the allocated parts of a range, with neighbours joined. ZFS and tmpfs report none.</summary>
    public static List<(long Start, long End)> AllocatedIn(this Descriptor file, long start, long end)
    {
        var size = file.Stat().Size;
        if (end > size && MayAllocateAhead(file))
        {
            end = size;
        }

        var ranges = new List<(long Start, long End)>();
        var map = stackalloc long[HeaderWords + (ExtentsPerCall * ExtentWords)];
        for (var count = ExtentsPerCall; count == ExtentsPerCall && start < end; )
        {
            (map[0], map[1], map[2], map[3]) = (start, end - start, 0, ExtentsPerCall);
            count = ioctl(file.Number, MapExtents, map) == 0 ? (int)(map[2] >> 32) : 0;
            for (var index = 0; index < count; index++)
            {
                var extent = map + HeaderWords + (index * ExtentWords);
                var (from, to) = (Math.Max(start, extent[0]), Math.Min(end, extent[0] + extent[2]));
                if (ranges is [.., var last] && last.End == from)
                {
                    ranges[^1] = (last.Start, to);
                }
                else if (from < to)
                {
                    ranges.Add((from, to));
                }

                start = Math.Max(start, to);
            }
        }

        return ranges;
    }

    /// <summary>XFS allocates space beyond the end of a growing file, and frees it later unless a program has reserved some.</summary>
    private static bool MayAllocateAhead(Descriptor file)
    {
        const uint getAttributes = 0x801C581F;
        const uint hasReservedSpace = 0x2;
        var attributes = stackalloc uint[7];
        return file.StatDiskType() == DiskType.Xfs
            && ioctl(file.Number, getAttributes, attributes) == 0
            && (attributes[0] & hasReservedSpace) == 0;
    }
}
