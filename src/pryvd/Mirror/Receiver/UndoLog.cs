using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// The additions to an undo record that a sender has made since it started. They are never flushed, so the record is valid only
/// while that sender has the log's lock, or after it has stored the index and deleted the log.
/// </summary>
internal sealed class UndoLog(Descriptor file) : IDisposable
{
    public const string FileName = "log";
    public const string InterruptedMessage = "the mirror's process was interrupted while it continued the history";

    private long _offset;

    public ulong Inode { get; } = file.Stat().Inode;

    public static UndoLog Create(Descriptor record)
    {
        using var file = record.Open($"{FileName}.new", Posix.ReadWrite | Posix.Create | Posix.Truncate);
        file.WaitForLock();
        record.Rename($"{FileName}.new", record, FileName);
        record.Flush();
        return new UndoLog(file.Share());
    }

    public static UndoLog? TryOpen(Descriptor record) =>
        record.TryOpen(FileName, Posix.ReadOnly) is { } file ? new UndoLog(file) : null;

    /// <summary>A sender that stops deletes the log before it gives up the lock, so the lock is tested first.</summary>
    public bool IsInterrupted() => !file.IsLockedByOther() && file.Stat().Links > 0;

    public void Append(UndoIndex addition)
    {
        var frame = new ByteWriter().WriteBytes(addition.Encode().Written).Written;
        file.Write(frame, _offset);
        _offset += frame.Length;
    }

    /// <summary>Returns the additions since the last call. One that is still being written describes no change yet.</summary>
    public List<byte[]> ReadNew()
    {
        var bytes = new byte[Math.Max(0, file.Stat().Size - _offset)];
        file.ReadExactly(bytes, _offset);
        var additions = new List<byte[]>();
        var reader = new ByteReader(bytes);
        while (reader.Rest.Length >= sizeof(int) && BitConverter.ToInt32(reader.Rest) <= reader.Rest.Length - sizeof(int))
        {
            additions.Add(reader.ReadBytes().ToArray());
        }

        _offset += bytes.Length - reader.Rest.Length;
        return additions;
    }

    public void Dispose() => file.Dispose();
}
