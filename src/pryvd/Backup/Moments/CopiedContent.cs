using System.IO.Hashing;
using System.Runtime.ExceptionServices;
using Microsoft.Win32.SafeHandles;

namespace Pryvd.Backup.Moments;

/// <summary>
/// Tracks the content of a copied file by block hashes. A large file with few changes is read once, and only the changed blocks
/// are written.
/// </summary>
internal sealed class CopiedContent
{
    private const int BlockBytes = 64 << 10;
    private const int BlocksOfPiece = 128;
    private const int ToData = 3;
    private const nuint ShareData = 0x40049409;

    private static readonly byte[] Zeros = new byte[BlockBytes];

    // Marks a block that may be only partly present in the copy.
    private const ulong Unknown = 1;

    /// <summary>The hash of each block, or 0 for a hole in the copy.</summary>
    private ulong[] _blocks = [];

    /// <summary>Disk space used by the copy, or 0 while it shares the source's data.</summary>
    private long _taken;

    /// <param name="from">The source. If it is truncated during the call, the next update repairs the copy.</param>
    /// <param name="to">The copy, which must be the same file on every call.</param>
    /// <param name="seen">The source's current metadata.</param>
    /// <param name="reserve">Called with the number of bytes before more disk space is used.</param>
    /// <param name="cancel">Aborts the update; the next call continues it.</param>
    public void Update(SafeFileHandle from, SafeFileHandle to, DiskEntry seen, Action<long> reserve, CancellationToken cancel)
    {
        if (_taken == 0 && TryClone(from, to))
        {
            return;
        }

        reserve(Math.Max(0, seen.Bytes - _taken));
        _taken = Math.Max(_taken, Math.Max(1, seen.Bytes));
        Resize(to, seen.Length);

        var (hasHoles, pieces) = (seen.Bytes < seen.Length, (_blocks.Length + BlocksOfPiece - 1) / BlocksOfPiece);
        if (pieces == 1)
        {
            UpdatePiece(from, to, seen.Length, 0, hasHoles, cancel);
        }
        else
        {
            try
            {
                Parallel.For(0, pieces, new ParallelOptions { CancellationToken = cancel }, piece => UpdatePiece(from, to, seen.Length, piece, hasHoles, cancel));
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
        return DiskCalls.Clone(to, ShareData, from) == 0;
    }

    private void Resize(SafeFileHandle to, long length)
    {
        var former = RandomAccess.GetLength(to);
        Array.Resize(ref _blocks, (int)((length + BlockBytes - 1) / BlockBytes));
        if (former == length)
        {
            return;
        }

        RandomAccess.SetLength(to, length);
        if (Math.Min(former, length) is var cut && cut % BlockBytes != 0)
        {
            _blocks[cut / BlockBytes] = Unknown;
        }
    }

    private void UpdatePiece(SafeFileHandle from, SafeFileHandle to, long length, int piece, bool hasHoles, CancellationToken cancel)
    {
        var buffer = new byte[BlockBytes];
        for (var number = piece * BlocksOfPiece; number < Math.Min(_blocks.Length, (piece + 1) * BlocksOfPiece); number++)
        {
            cancel.ThrowIfCancellationRequested();
            var at = (long)number * BlockBytes;
            var size = (int)Math.Min(BlockBytes, length - at);
            var isHole = hasHoles && DiskCalls.Seek(from, at, ToData) is var data && (data < 0 || data >= at + BlockBytes);
            var block = isHole ? Zeros.AsSpan(0, size) : buffer.AsSpan(0, Read(from, buffer.AsSpan(0, size), at));
            var hash = isHole || block.SequenceEqual(Zeros.AsSpan(0, block.Length)) ? 0 : XxHash3.HashToUInt64(block);
            if (hash != _blocks[number])
            {
                RandomAccess.Write(to, block, at);

                // A short read means that the file was just truncated. By the next update it may have its old length again, with
                // zeros where the copy still has the old data.
                _blocks[number] = block.Length < size ? Unknown : hash;
            }
        }
    }

    private static int Read(SafeFileHandle from, Span<byte> buffer, long at)
    {
        var length = 0;
        for (int read; length < buffer.Length && (read = RandomAccess.Read(from, buffer[length..], at + length)) > 0;)
        {
            length += read;
        }

        return length;
    }
}
