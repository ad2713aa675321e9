using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// The additions to an undo record that a sender has made since it started. Each is flushed before its changes are made, so the
/// record stays valid after a crash. A log without <see cref="Header"/> was not flushed, and has no checksums.
/// </summary>
internal sealed class UndoLog(Descriptor file) : IDisposable
{
    public const string FileName = "log";
    public const string InterruptedMessage = "the mirror's process was interrupted while it continued the history";

    /// <summary>An addition without content, with which a log begins if it is flushed.</summary>
    private static readonly byte[] Header = Frame(new UndoIndex());

    private long _offset;

    public ulong Inode { get; } = file.Stat().Inode;

    public bool HasWriter => file.IsLockedByOther();

    private bool IsWrittenAhead
    {
        get
        {
            var start = new byte[Header.Length];
            return file.Read(start, 0) == start.Length && start.AsSpan().SequenceEqual(Header);
        }
    }

    public static UndoLog Create(Descriptor record)
    {
        using var file = record.Open($"{FileName}.new", Posix.ReadWrite | Posix.Create | Posix.Truncate);
        file.WaitForLock();
        file.Write(Header, 0);
        file.Flush();
        record.Rename($"{FileName}.new", record, FileName);
        record.Flush();
        return new UndoLog(file.Share()) { _offset = Header.Length };
    }

    public static UndoLog? TryOpen(Descriptor record) =>
        record.TryOpen(FileName, Posix.ReadOnly) is { } file ? new UndoLog(file) : null;

    /// <summary>
    /// Whether the log may lack changes. A sender that stops deletes the log before it gives up the lock, so the lock is tested first.
    /// </summary>
    public bool IsInterrupted() => !HasWriter && file.Stat().Links > 0 && !IsWrittenAhead;

    /// <summary>Returns when the addition is on the disk. The blocks that it names must be there already.</summary>
    public void Append(UndoIndex addition)
    {
        var frame = Frame(addition);
        file.Write(frame, _offset);
        file.FlushData();
        _offset += frame.Length;
    }

    /// <summary>Makes all readers refuse the record, because changes are about to be made without it.</summary>
    public void Abandon()
    {
        using (file)
        {
            file.Resize(0);
            file.Flush();
        }
    }

    /// <summary>Returns the additions since the last call. One that was not written completely describes no change.</summary>
    /// <exception cref="InvalidDataException">An earlier addition has changed on the disk.</exception>
    public List<byte[]> ReadNew()
    {
        var bytes = new byte[Math.Max(0, file.Stat().Size - _offset)];
        file.ReadExactly(bytes, _offset);
        var additions = new List<byte[]>();
        var hasChecksums = bytes.Length > 0 && IsWrittenAhead;
        var reader = new ByteReader(bytes);
        while (StartsWithFrame(reader.Rest))
        {
            var addition = reader.ReadBytes();
            if (hasChecksums && !HasValidChecksum(addition))
            {
                var isTornEnd = !StartsWithFrame(reader.Rest) || !HasValidChecksum(reader.ReadBytes());
                return isTornEnd ? additions : throw new InvalidDataException("the history is damaged");
            }

            additions.Add(addition.ToArray());
            _offset += sizeof(int) + addition.Length;
        }

        return additions;
    }

    public void Dispose() => file.Dispose();

    private static byte[] Frame(UndoIndex addition)
    {
        var content = addition.Encode();
        content.Write(XxHash3.HashToUInt64(content.Written));
        return new ByteWriter().WriteBytes(content.Written).Written.ToArray();
    }

    private static bool StartsWithFrame(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= sizeof(int) && BitConverter.ToUInt32(bytes) <= bytes.Length - sizeof(int);

    private static bool HasValidChecksum(ReadOnlySpan<byte> addition) =>
        addition.Length >= sizeof(ulong)
        && XxHash3.HashToUInt64(addition[..^sizeof(ulong)]) == BitConverter.ToUInt64(addition[^sizeof(ulong)..]);
}
