using System.IO.Hashing;
using System.Runtime.ExceptionServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Operations.Work;

/// <summary>
/// Compares large files by hashing their blocks. Hashing uses all CPUs, because the instance may be paused until the comparison
/// finishes.
/// </summary>
internal static class FileBlocks
{
    /// <summary>The size of the compared blocks. It equals the page size that databases typically write.</summary>
    private const int BlockBytes = 8 << 10;

    private const int ChunkBytes = 1 << 20;

    /// <summary>Returns the hash of each block.</summary>
    /// <param name="file">A file that is not being written to.</param>
    public static ulong[] Hash(SafeFileHandle file, CancellationToken cancel)
    {
        var length = RandomAccess.GetLength(file);
        var hashes = new ulong[(length + BlockBytes - 1) / BlockBytes];
        ForEachChunk(
            file,
            length,
            (at, chunk) =>
            {
                for (var offset = 0; offset < chunk.Length; offset += BlockBytes)
                {
                    hashes[(at + offset) / BlockBytes] = HashAt(chunk.Span, offset);
                }
            },
            cancel
        );
        return hashes;
    }

    /// <summary>Finds the blocks in which a file differs from another file.</summary>
    /// <param name="file">The file to read. Concurrent writes are detected by the next comparison.</param>
    /// <param name="otherHashes">The block hashes of the other file.</param>
    /// <param name="changed">
    /// Called from several threads with the offset and content of each differing range. All-zero blocks beyond the end of the
    /// other file do not count as different.
    /// </param>
    /// <returns>The block hashes of this file. They also describe the other file once the differences are applied.</returns>
    public static ulong[] Compare(
        SafeFileHandle file,
        long length,
        ulong[] otherHashes,
        Action<long, ReadOnlyMemory<byte>> changed,
        CancellationToken cancel
    )
    {
        var hashes = new ulong[(length + BlockBytes - 1) / BlockBytes];
        ForEachChunk(
            file,
            length,
            (at, chunk) =>
            {
                var from = -1;
                for (var offset = 0; offset < chunk.Length; offset += BlockBytes)
                {
                    var number = (at + offset) / BlockBytes;
                    hashes[number] = HashAt(chunk.Span, offset);
                    var isSame =
                        number < otherHashes.Length ? otherHashes[number] == hashes[number] : IsZero(BlockAt(chunk.Span, offset));
                    if (isSame && from >= 0)
                    {
                        changed(at + from, chunk[from..offset]);
                    }

                    if (isSame)
                    {
                        from = -1;
                    }
                    else if (from < 0)
                    {
                        from = offset;
                    }
                }

                if (from >= 0)
                {
                    changed(at + from, chunk[from..]);
                }
            },
            cancel
        );
        return hashes;
    }

    /// <summary>Writes blocks from another file, and punches holes for blocks that are all zeros.</summary>
    /// <exception cref="IOException">A disk operation failed.</exception>
    public static void Write(SafeFileHandle file, ReadOnlySpan<byte> blocks, long at)
    {
        for (var offset = 0; offset < blocks.Length; offset += BlockBytes)
        {
            var block = BlockAt(blocks, offset);
            if (!IsZero(block) || Libc.Allocate((int)file.DangerousGetHandle(), Libc.PunchHole, at + offset, block.Length) != 0)
            {
                RandomAccess.Write(file, block, at + offset);
            }
        }
    }

    private static bool IsZero(ReadOnlySpan<byte> block) => !block.ContainsAnyExcept((byte)0);

    private static ReadOnlySpan<byte> BlockAt(ReadOnlySpan<byte> chunk, int offset) =>
        chunk[offset..Math.Min(chunk.Length, offset + BlockBytes)];

    private static ulong HashAt(ReadOnlySpan<byte> chunk, int offset) => XxHash3.HashToUInt64(BlockAt(chunk, offset));

    private static void ForEachChunk(
        SafeFileHandle file,
        long length,
        Action<long, ReadOnlyMemory<byte>> visit,
        CancellationToken cancel
    )
    {
        try
        {
            Parallel.For(
                0L,
                (length + ChunkBytes - 1) / ChunkBytes,
                new ParallelOptions { CancellationToken = cancel },
                () => new byte[ChunkBytes],
                (number, _, buffer) =>
                {
                    var at = number * ChunkBytes;
                    visit(at, buffer.AsMemory(0, Read(file, buffer.AsSpan(0, (int)Math.Min(ChunkBytes, length - at)), at)));
                    return buffer;
                },
                _ => { }
            );
        }
        catch (AggregateException failures)
        {
            ExceptionDispatchInfo.Throw(failures.InnerExceptions[0]);
        }
    }

    private static int Read(SafeFileHandle file, Span<byte> buffer, long at)
    {
        var length = 0;
        for (int read; length < buffer.Length && (read = RandomAccess.Read(file, buffer[length..], at + length)) > 0; )
        {
            length += read;
        }

        return length;
    }
}
