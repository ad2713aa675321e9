using System.IO.Hashing;
using System.Runtime.ExceptionServices;
using Microsoft.Win32.SafeHandles;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// Tracks the content of a copied file by block hashes. A large file with few changes is read once, and only the changed blocks
/// are written.
/// </summary>
internal sealed class CopiedContent
{
    private const int BlockBytes = 64 << 10;
    private const int BlocksPerChunk = 128;
    private const int SeekData = 3;
    private const nuint FiClone = 0x40049409;

    private static readonly byte[] Zeros = new byte[BlockBytes];

    // Placeholder hash for a block that may have been copied only partly.
    private const ulong Unknown = 1;

    /// <summary>The hash of each block of the destination file, or 0 for a sparse hole.</summary>
    private ulong[] _blockHashes = [];

    /// <summary>Disk space used by the destination file, or 0 while the file is a reflink of the source.</summary>
    private long _allocatedBytes;

    /// <summary>Copies the changed blocks to the destination file.</summary>
    /// <param name="from">The source file. If it is truncated during the call, the next update repairs the destination.</param>
    /// <param name="to">The destination, which must be the same file on every call.</param>
    /// <param name="stat">The source's current metadata.</param>
    /// <param name="reserve">Called with the number of bytes before more disk space is used.</param>
    /// <param name="cancel">Aborts the update; the next call resumes it.</param>
    public void Update(SafeFileHandle from, SafeFileHandle to, DiskEntry stat, Action<long> reserve, CancellationToken cancel)
    {
        if (_allocatedBytes == 0 && TryClone(from, to))
        {
            return;
        }

        reserve(Math.Max(0, stat.Bytes - _allocatedBytes));
        _allocatedBytes = Math.Max(_allocatedBytes, Math.Max(1, stat.Bytes));
        Resize(to, stat.Length);

        var (hasHoles, chunks) = (stat.Bytes < stat.Length, (_blockHashes.Length + BlocksPerChunk - 1) / BlocksPerChunk);
        if (chunks == 1)
        {
            UpdateChunk(from, to, stat.Length, 0, hasHoles, cancel);
        }
        else
        {
            try
            {
                Parallel.For(0, chunks, new ParallelOptions { CancellationToken = cancel }, chunk =>
                    UpdateChunk(from, to, stat.Length, chunk, hasHoles, cancel)
                );
            }
            catch (AggregateException failures)
            {
                ExceptionDispatchInfo.Throw(failures.InnerExceptions[0]);
            }
        }
    }

    /// <summary>Creates a reflink if the file system supports it, which takes neither time nor space.</summary>
    private static bool TryClone(SafeFileHandle from, SafeFileHandle to)
    {
        RandomAccess.SetLength(to, 0);
        return DiskCalls.Clone(to, FiClone, from) == 0;
    }

    private void Resize(SafeFileHandle to, long length)
    {
        var previousLength = RandomAccess.GetLength(to);
        Array.Resize(ref _blockHashes, (int)((length + BlockBytes - 1) / BlockBytes));
        if (previousLength == length)
        {
            return;
        }

        RandomAccess.SetLength(to, length);
        if (Math.Min(previousLength, length) is var cut && cut % BlockBytes != 0)
        {
            _blockHashes[cut / BlockBytes] = Unknown;
        }
    }

    private void UpdateChunk(
        SafeFileHandle from,
        SafeFileHandle to,
        long length,
        int chunk,
        bool hasHoles,
        CancellationToken cancel
    )
    {
        var buffer = new byte[BlockBytes];
        for (var number = chunk * BlocksPerChunk; number < Math.Min(_blockHashes.Length, (chunk + 1) * BlocksPerChunk); number++)
        {
            cancel.ThrowIfCancellationRequested();
            var at = (long)number * BlockBytes;
            var size = (int)Math.Min(BlockBytes, length - at);
            var isHole = hasHoles && DiskCalls.Seek(from, at, SeekData) is var data && (data < 0 || data >= at + BlockBytes);
            var block = isHole ? Zeros.AsSpan(0, size) : buffer.AsSpan(0, Read(from, buffer.AsSpan(0, size), at));
            var hash = isHole || block.SequenceEqual(Zeros.AsSpan(0, block.Length)) ? 0 : XxHash3.HashToUInt64(block);
            if (hash != _blockHashes[number])
            {
                RandomAccess.Write(to, block, at);

                // A short read means that the source file was just truncated. Mark the block to be copied again. Otherwise, if
                // the source file grew again with zeros, the destination file would keep its old data in this block.
                _blockHashes[number] = block.Length < size ? Unknown : hash;
            }
        }
    }

    private static int Read(SafeFileHandle from, Span<byte> buffer, long at)
    {
        var length = 0;
        for (int read; length < buffer.Length && (read = RandomAccess.Read(from, buffer[length..], at + length)) > 0; )
        {
            length += read;
        }

        return length;
    }
}
