using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;

namespace Pryvd.Mirror.Sender;

/// <summary>
/// Continues the history of a promoted tree: each change first saves what it would overwrite in the newest undo record, and
/// flushes that. A failure costs the history, but never fails a call of the service.
/// </summary>
internal sealed class UndoWriter
{
    /// <summary>Saving whole blocks keeps the index small.</summary>
    private const long BlockBytes = 16 << 10;

    /// <summary>The free space is checked each time that this much was saved.</summary>
    private const long StepBytes = 4 << 20;

    /// <summary>A program that continues after a saved range is likely to go on, so this much is saved with the same flush.</summary>
    private const long SaveAheadBytes = 256 << 10;

    /// <summary>After this many changes of a folder's names, all its names are saved with one flush.</summary>
    private const int SaveAllNamesAfter = 8;

    /// <summary>The names of a larger folder would need too much memory.</summary>
    private const long MaxSavedFolderBytes = 2 << 20;

    private const int CheckIntervalMs = 1_000;

    /// <summary>Held while the log is written, and to end it. Taken before <see cref="_gate"/>.</summary>
    private readonly Lock _flushing = new();

    /// <summary>No other lock is taken while this one is held.</summary>
    private readonly Lock _gate = new();
    private readonly string _work;
    private readonly History _history;
    private readonly UndoRecord _record;
    private readonly Descriptor _trash;
    private readonly UndoLog _log;
    private readonly ManualResetEventSlim _ended = new(false, spinCount: 0);

    /// <summary>Whether the file system's journal stores changes of names in their order.</summary>
    private readonly bool _ordersNames;

    /// <summary>The additions that the log lacks.</summary>
    private UndoIndex _unlogged = new();

    /// <summary>The number of additions so far, and the number of those that are on the disk.</summary>
    private long _added,
        _flushed;

    private IOException? _failure;
    private long _uncheckedBytes;
    private bool _isStopped;

    private UndoWriter(string work, History history)
    {
        (_work, _history, _record) = (work, history, history.OpenNewest() ?? throw new IOException("it has no points"));
        _trash = _record.Folder.EnsureFolder(UndoRecord.TrashName);
        _ordersNames = _trash.StatDiskType() is DiskType.Ext4 or DiskType.Xfs;
        _log = UndoLog.Create(_record.Folder);
    }

    /// <param name="work">The work folder that the tree had as a standby.</param>
    /// <returns>Null if the history cannot be continued.</returns>
    public static UndoWriter? TryStart(Descriptor root, string work)
    {
        try
        {
            var history = History.OpenIn(work);
            if (!history.BelongsTo(root) || !history.TryRecover())
            {
                throw new IOException("it lacks changes of the data");
            }

            var writer = new UndoWriter(work, history);
            Threads.Start("history", writer.Watch);
            MirrorLog.Write("The history from before the failover continues, so changes first save what they overwrite.");
            return writer;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            LogEnd(failure);
            return null;
        }
    }

    /// <summary>Saves a file's metadata, and the content in a range.</summary>
    public void BeforeChange(Node node, Descriptor file, long start, long end) => Save(node, file, (saved, addition) =>
        {
            var last = start < end ? Math.Min(saved.Size, (Math.Min(end, saved.Size) + BlockBytes - 1) & -BlockBytes) : 0;
            var gaps = saved.Extents.GapsIn(new Extent(start & -BlockBytes, last));
            if (gaps is [var first, ..] && IsSaved(saved, first.Start - (2 * BlockBytes), first.Start))
            {
                gaps = saved.Extents.GapsIn(new Extent(first.Start, Math.Min(saved.Size, last + SaveAheadBytes)));
            }

            foreach (var gap in gaps)
            {
                for (var rest = gap; rest.Length > 0; )
                {
                    var step = rest.Clip(0, Math.Min(file.NextData(rest.Start), rest.End) + StepBytes);
                    RequireSpaceFor(Math.Min(step.Length, StepBytes));
                    _record.SaveRange(saved, file, step).ForEach(addition.Extents.Put);
                    rest = rest.Clip(step.End, rest.End);
                }
            }
        });

    /// <summary>Saves a folder's metadata, and the file to which one of its names leads.</summary>
    public void BeforeChange(Node node, Descriptor folder, string name) => Save(node, folder, (saved, addition) =>
        {
            if (saved.Entries.ContainsKey(name))
            {
                return;
            }

            var savesAll = saved.Entries.Count >= SaveAllNamesAfter && folder.Stat().Size <= MaxSavedFolderBytes;
            var inode = addition.Entries[name] = saved.Entries[name] = folder.Find(name)?.Inode ?? 0;
            foreach (var other in savesAll && inode != 0 ? folder.Entries() : [])
            {
                if (saved.Entries.TryAdd(other.Name, other.Inode))
                {
                    addition.Entries[other.Name] = other.Inode;
                }
            }
        });

    /// <summary>This needs no flush. If a crash loses it, the file's changes are saved although no point has the file.</summary>
    public void OnCreated(Node node) =>
        Use(() =>
        {
            _record.Exclude(node.Id.Inode);
            _unlogged.CreatedLater.Add(node.Id.Inode);
        });

    /// <summary>Puts a file that is about to lose its last name into the trash. A folder moves there, so it loses that name.</summary>
    /// <returns>False if the history does not need the file, or if the removal is going to fail.</returns>
    public bool TryTrash(Node node, Descriptor file, Descriptor folder, string name)
    {
        var isTrashed = false;
        Use(() =>
        {
            var trashed = UndoRecord.TrashedName(node.Id.Inode);
            if (!_record.Includes(node.Id.Inode) || (node.Kind.IsFolder ? file.Names().Count > 0 : file.Stat().Links > 1))
            {
                return;
            }

            if (node.Kind.IsFolder)
            {
                folder.Rename(name, _trash, trashed);
            }
            else
            {
                _trash.Link(trashed, file);
            }

            isTrashed = true;
            if (!_ordersNames)
            {
                _trash.Flush();
            }
        });
        return isTrashed;
    }

    /// <summary>Reverts <see cref="TryTrash"/> after the removal has failed.</summary>
    public void Untrash(Node node, Descriptor folder, string name) =>
        Use(() =>
        {
            if (node.Kind.IsFolder)
            {
                _trash.Rename(UndoRecord.TrashedName(node.Id.Inode), folder, name);
            }
            else
            {
                _trash.Remove(UndoRecord.TrashedName(node.Id.Inode));
            }
        });

    /// <summary>Stores the record for the next sender or a standby. All later changes fail, because it would lack them.</summary>
    public void Stop()
    {
        using var flushing = _flushing.EnterScope();
        using var gate = _gate.EnterScope();
        if (!_isStopped)
        {
            Use(() =>
            {
                _trash.Flush();
                _record.EndLog();
            });
            _isStopped = true;
        }
    }

    private static bool IsSaved(SavedFile saved, long start, long end) =>
        start >= 0 && saved.Extents.GapsIn(new Extent(start, end)).Count == 0;

    private static void LogEnd(Exception cause) =>
        MirrorLog.Write($"The history from before the failover ends: {cause.Message}.");

    /// <summary>Returns when the old state is on the disk, also if another thread has saved it.</summary>
    private void Save(Node node, Descriptor file, Action<SavedFile, SavedFile> save)
    {
        long needed = 0;
        Use(() =>
        {
            var (inode, parts) = (node.Id.Inode, _record.Index.Parts.Count);
            if (!_record.Includes(inode))
            {
                return;
            }

            var isFirst = !_record.Index.Files.TryGetValue(inode, out var saved);
            saved ??= _record.Save(inode, file.Stat().Size, Wire.Metadata.From(file))!;
            var addition = _unlogged.Files.GetValueOrDefault(inode) ?? new SavedFile(saved.Size, saved.Metadata);
            save(saved, addition);
            if (isFirst || addition.Extents.All.Count > 0 || addition.Entries.Count > 0)
            {
                _record.WriteBlocks();
                _unlogged.Files[inode] = addition;
                _unlogged.Parts.AddRange(_record.Index.Parts[parts..]);
                _added++;
            }

            needed = _added;
        });
        Flush(needed);
    }

    /// <summary>One flush covers the additions of all threads that have waited for it.</summary>
    private void Flush(long needed)
    {
        if (Volatile.Read(ref _flushed) >= needed)
        {
            return;
        }

        using var flushing = _flushing.EnterScope();
        UndoIndex? additions = null;
        long added = 0;
        if (_flushed < needed)
        {
            Use(() => (additions, added, _unlogged) = (_unlogged, _added, new UndoIndex()));
        }

        if (additions is null)
        {
            return;
        }

        try
        {
            if (additions.Parts.Count > 0)
            {
                _record.FlushBlocks();
            }

            _log.Append(additions);
            Volatile.Write(ref _flushed, added);
        }
        catch (IOException failure)
        {
            End(failure);
        }
    }

    private void Use(Action action)
    {
        if (_ended.IsSet)
        {
            return;
        }

        lock (_gate)
        {
            if (_isStopped)
            {
                throw new PosixException(Errno.NotConnected, "changing a file");
            }

            try
            {
                if (_failure is null)
                {
                    action();
                    return;
                }
            }
            catch (IOException failure)
            {
                _failure = failure;
            }
        }

        End(_failure);
    }

    /// <summary>Readers must refuse the history before any further change is made, also after a crash.</summary>
    private void End(IOException cause)
    {
        using var flushing = _flushing.EnterScope();
        using var gate = _gate.EnterScope();
        if (_ended.IsSet)
        {
            return;
        }

        LogEnd(_failure = cause);
        try
        {
            _log.Abandon();
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"The history cannot be marked as ended, and is deleted next: {failure.Message}.");
        }

        _record.Dispose();
        _trash.Dispose();
        _ended.Set();
    }

    private void RequireSpaceFor(long bytes)
    {
        _uncheckedBytes += bytes;
        if (_uncheckedBytes >= StepBytes)
        {
            _uncheckedBytes = 0;
            if (DiskSpace.IsShort(_trash, reserves: 2))
            {
                throw new IOException("the disk has no space for it");
            }
        }
    }

    /// <summary>Deleted files stay in the trash, so the service can also fill the disk without overwriting anything.</summary>
    private void Watch()
    {
        while (!_ended.Wait(CheckIntervalMs))
        {
            using var flushing = _flushing.EnterScope();
            if (_isStopped)
            {
                return;
            }

            Use(() =>
            {
                RequireSpaceFor(StepBytes);
                if (!_history.IsIn(_work))
                {
                    throw new IOException("it has expired");
                }
            });
        }

        try
        {
            _history.Clear();
        }
        catch (IOException failure)
        {
            MirrorLog.Write($"The history is left for the daemon to delete: {failure.Message}.");
        }

        _history.Dispose();
    }
}
