using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Changes;

/// <summary>Announces a change of a range. With the key 0, it begins a period, and the range is that period's time.</summary>
internal readonly record struct IntentRecord(ulong Key, long Start, long End);

/// <summary>
/// Stores a <see cref="ChangeHistory"/> on the disk of its tree, followed by the records that were added since. The file names the
/// tree's root, so it stays valid when the tree is renamed, and means nothing for any other tree.
/// </summary>
internal sealed class ChangeLogFile(string path, Descriptor tree)
{
    private const int Format = 2;

    private static readonly int RecordBytes = Unsafe.SizeOf<IntentRecord>();

    private readonly (ulong Inode, long BornNs) _root = (tree.Stat().Inode, tree.Stat().BornNs);
    private Descriptor? _file;
    private long _length;

    /// <summary>The time of the clock that file systems use, in nanoseconds.</summary>
    public static long Now => (TimeProvider.System.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;

    /// <summary>Returns null if the file is missing or damaged, or belongs to another tree.</summary>
    public ChangeHistory? Read()
    {
        try
        {
            return File.Exists(path) ? Decode(File.ReadAllBytes(path)) : null;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            MirrorLog.Write($"The record of changes in {path} is not used: {failure.Message}.");
            return null;
        }
    }

    public ByteWriter Encode(ChangeHistory history) =>
        history.Encode(new ByteWriter().Write(Format).Write(_root.Inode).Write(_root.BornNs));

    /// <summary>Replaces the file durably. If that fails, the file is deleted.</summary>
    /// <param name="history">The result of <see cref="Encode"/>.</param>
    public void Write(ByteWriter history) =>
        DeleteOnFailure(() =>
        {
            var content = new ByteWriter().WriteBytes(history.Written).Write(XxHash3.HashToUInt64(history.Written));
            using var folder = OpenFolder();
            var name = Path.GetFileName(path);
            Close();
            _file = folder.Open($"{name}.new", Posix.ReadWrite | Posix.Create | Posix.Truncate);
            _file.Write(content.Written, 0);
            _file.Flush();
            folder.Rename($"{name}.new", folder, name);
            folder.Flush();
            _length = content.Length;
        });

    /// <summary>Adds records durably. If that fails, the file is deleted.</summary>
    public void Append(List<IntentRecord> records) =>
        DeleteOnFailure(() =>
        {
            var bytes = new ByteWriter();
            foreach (var record in records)
            {
                bytes.Write(record);
                bytes.Write(XxHash3.HashToUInt64(bytes.Written[^RecordBytes..]));
            }

            _file?.Write(bytes.Written, _length);
            _file?.FlushData();
            _length += bytes.Length;
        });

    /// <summary>Deletes the file durably, so that the next catch-up compares everything.</summary>
    public void Delete()
    {
        using var folder = OpenFolder();
        folder.RemoveAll(Path.GetFileName(path));
        folder.RemoveAll($"{Path.GetFileName(path)}.new");
        folder.Flush();
        Close();
    }

    public void Close()
    {
        _file?.Dispose();
        _file = null;
    }

    private static void Replay(ChangeHistory history, IntentRecord record)
    {
        var last = history.Periods[^1];
        if (record.Key == 0)
        {
            history.Begin(last.Stream, now: record.Start, deadline: record.End);
            return;
        }

        last.Changes.Add(record.Key, record.Start, record.End);
        last.Intents++;
    }

    private Descriptor OpenFolder() => Descriptor.OpenPath(Path.GetDirectoryName(path)!, Posix.Folder);

    private void DeleteOnFailure(Action write)
    {
        try
        {
            write();
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"The record of changes cannot be stored, so a restart compares all files: {failure.Message}.");
            Delete();
        }
    }

    private ChangeHistory? Decode(byte[] bytes)
    {
        var reader = new ByteReader(bytes);
        var stored = new ByteReader(reader.ReadBytes());
        if (reader.Read<ulong>() != XxHash3.HashToUInt64(stored.Rest))
        {
            throw new InvalidDataException("it is damaged");
        }

        // Inode numbers are reused at once, so a folder without a time of birth has no identity.
        if (stored.Read<int>() != Format || (stored.Read<ulong>(), stored.Read<long>()) != _root || _root.BornNs == 0)
        {
            return null;
        }

        var history = ChangeHistory.Decode(ref stored);
        while (reader.Rest.Length >= RecordBytes + sizeof(ulong))
        {
            var record = reader.Take(RecordBytes);
            if (reader.Read<ulong>() != XxHash3.HashToUInt64(record))
            {
                // A torn record cannot be told from a damaged one, whose change has happened.
                throw new InvalidDataException("a record is incomplete or damaged");
            }

            Replay(history, MemoryMarshal.Read<IntentRecord>(record));
        }

        return history;
    }
}
