using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>Creates reflinks (disk blocks shared between files), and finds the blocks that two files no longer share.</summary>
internal static class Reflinks
{
    // The ioctl request numbers from linux/fs.h.
    private const uint CloneRequest = 0x40049409;
    private const uint CloneRangeRequest = 0x4020940d;
    private const uint MapRequest = 0xc020660b;

    // Layout of struct fiemap and struct fiemap_extent, in 64-bit words.
    private const int HeaderWords = 4;
    private const int ExtentWords = 7;
    private const int ExtentsPerCall = 1_024;
    private const long FlushFirst = 1;

    /// <summary>
    /// The FIEMAP extent flags that can be ignored: LAST, MERGED and SHARED. With any other flag (compressed, inline, unwritten),
    /// equal disk addresses do not prove equal content.
    /// </summary>
    private const uint HarmlessFlags = 0x1 | 0x1000 | 0x2000;

    /// <summary>Files are compared in regions of this size, in parallel.</summary>
    private const long RegionBytes = 32L << 20;

    /// <summary>Whether files in the folder can share blocks.</summary>
    public static bool AreSupported(string folder)
    {
        // Build O_TMPFILE, which includes the O_DIRECTORY bit. That bit differs between architectures, but is always the bit
        // below O_NOFOLLOW.
        var flags = 0x400000 | (Libc.NoFollow >> 1) | Libc.ReadWrite | Libc.CloseOnExec;
        using var one = Libc.OpenOrCreate(folder, flags, mode: 0);
        using var other = Libc.OpenOrCreate(folder, flags, mode: 0);
        return !one.IsInvalid && !other.IsInvalid && DiskCalls.Clone(other, CloneRequest, one) == 0;
    }

    /// <summary>Makes an empty file a reflink of another one, if the file system supports that.</summary>
    public static bool TryClone(SafeFileHandle from, SafeFileHandle to) => DiskCalls.Clone(to, CloneRequest, from) == 0;

    /// <summary>Reflinks a byte range from one file to the same offset in another file.</summary>
    /// <param name="range">A non-empty range, aligned to the file system's block size.</param>
    public static bool TryClone(SafeFileHandle from, SafeFileHandle to, ByteRange range)
    {
        ReadOnlySpan<long> argument = [from.DangerousGetHandle(), range.Start, range.End - range.Start, range.Start];
        return Libc.Ioctl(to, CloneRangeRequest, MemoryMarshal.AsBytes(argument).ToArray()) == 0;
    }

    /// <summary>
    /// Returns the byte ranges in which a file does not share disk blocks with a reference file. All other ranges have equal
    /// content, because a shared block is never overwritten. Reliable on XFS and Btrfs if both files are on the same file system.
    /// </summary>
    /// <exception cref="IOException">The extents cannot be read.</exception>
    public static List<ByteRange> FindUnshared(SafeFileHandle file, SafeFileHandle reference, long length)
    {
        // Flush the file first, because a modified shared block moves to a new disk address only when it is flushed.
        Map(file, new byte[HeaderWords * sizeof(long)], new ByteRange(0, 1), FlushFirst);
        var regions = new List<ByteRange>[(length + RegionBytes - 1) / RegionBytes];
        ParallelLoop.Run(regions.Length, Environment.ProcessorCount, number =>
        {
            var region = new ByteRange(number * RegionBytes, Math.Min(length, (number + 1) * RegionBytes));
            regions[number] = Extents.FindUnshared(ReadExtents(file, region), ReadExtents(reference, region), region);
        });
        return [.. regions.SelectMany(ranges => ranges)];
    }

    /// <summary>Returns those of the blocks that both files store in the same place. The block numbers must be sorted.</summary>
    public static List<long> FindShared(SafeFileHandle file, SafeFileHandle reference, IReadOnlyList<long> blocks)
    {
        Map(file, new byte[HeaderWords * sizeof(long)], new ByteRange(0, 1), FlushFirst);
        var end = Math.Min(RandomAccess.GetLength(reference), (blocks[^1] + 1) * BlockSet.BlockBytes);
        var region = new ByteRange(blocks[0] * BlockSet.BlockBytes, end);
        var unshared = new BlockSet(Extents.FindUnshared(ReadExtents(file, region), ReadExtents(reference, region), region));
        return [.. blocks.Where(block => block * BlockSet.BlockBytes < end && !unshared.Contains(block))];
    }

    private static List<Extent> ReadExtents(SafeFileHandle file, ByteRange region)
    {
        var extents = new List<Extent>();
        var buffer = new byte[(HeaderWords + (ExtentsPerCall * ExtentWords)) * sizeof(long)];
        for (int count = ExtentsPerCall; count == ExtentsPerCall && region.Start < region.End; )
        {
            count = Map(file, buffer, region, flags: 0);
            for (var number = 0; number < count; number++)
            {
                var words = MemoryMarshal.Cast<byte, long>(buffer.AsSpan())[(HeaderWords + (number * ExtentWords))..];
                var (logical, physical, length, flags) = (words[0], words[1], words[2], (uint)words[5]);
                region = region with { Start = logical + length };
                if ((flags & ~HarmlessFlags) == 0)
                {
                    extents.Add(new Extent(logical, logical + length, Area: 0, physical - logical));
                }
            }
        }

        return extents;
    }

    /// <returns>The number of extents in the buffer.</returns>
    private static int Map(SafeFileHandle file, byte[] buffer, ByteRange range, long flags)
    {
        var words = MemoryMarshal.Cast<byte, long>(buffer.AsSpan());
        ReadOnlySpan<long> header = [range.Start, range.End - range.Start, flags, (words.Length - HeaderWords) / ExtentWords];
        header.CopyTo(words);
        return Libc.Ioctl(file, MapRequest, buffer) == 0
            ? (int)(words[2] >> 32)
            : throw new IOException($"The extents of a file could not be read: {Libc.LastError()}.");
    }
}
