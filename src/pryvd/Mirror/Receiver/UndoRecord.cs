using System.Globalization;
using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Everything that changed in the tree between one point of the history and the next, as it was at the first. Files are
/// identified by inode. Deleted files move to the record's trash, so their inodes are not reused.
/// </summary>
internal sealed class UndoRecord : IDisposable
{
    public const string TrashName = "trash";
    public const string BlocksName = "blocks";

    /// <summary>A reader verifies a whole part, so parts are small.</summary>
    private const int PartBytes = 256 << 10;
    private const int PrefetchRanges = 32;

    private readonly Descriptor _blocks;
    private readonly ByteWriter _unwritten = new();
    private bool _hasUnflushed;

    public UndoRecord(Descriptor history, string name)
    {
        using var folder = history.OpenFolder(name);
        CheckedFile.Read(folder, UndoIndex.FileName, Index.Decode);
        _blocks = folder.Open(BlocksName, Posix.ReadWrite | Posix.Create);
        Folder = folder.Share();
    }

    public Descriptor Folder { get; }

    public UndoIndex Index { get; } = new();

    private long Written => Index.Parts.LastOrDefault().End;

    public static string TrashedName(ulong inode) => inode.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether the file may have existed at this point.</summary>
    public bool Includes(ulong inode) => !Index.CreatedLater.Contains(inode);

    public void Exclude(ulong inode) => Index.CreatedLater.Add(inode);

    /// <summary>The first saved state of a file is the one that counts.</summary>
    /// <returns>Null if the file was created after this point.</returns>
    public SavedFile? Save(ulong inode, long size, Metadata metadata)
    {
        if (!Includes(inode))
        {
            return null;
        }

        Index.Files.TryAdd(inode, new SavedFile(size, metadata));
        return Index.Files[inode];
    }

    public void SaveFolder(BatchFile folder)
    {
        var saved = Save(folder.Original!.Inode, folder.Original.Size, folder.Original.Metadata);
        foreach (var (name, (before, _)) in folder.Entries.Where(entry => entry.Value.Before != entry.Value.After))
        {
            saved?.Entries.TryAdd(name, before?.Original!.Inode ?? 0);
        }
    }

    /// <summary>Saves the ranges that a batch will change, unless an earlier batch has saved them.</summary>
    public void SaveFile(BatchFile file, Descriptor content)
    {
        if (Save(file.Original!.Inode, file.Original.Size, file.Original.Metadata) is not { } saved)
        {
            return;
        }

        var ranges = Joined(file.Extents.All).SelectMany(range => saved.Extents.GapsIn(range.Clip(0, saved.Size))).ToList();
        foreach (var group in ranges.Chunk(PrefetchRanges))
        {
            Array.ForEach(group, range => content.Prefetch(range.Start, range.Length));
            Array.ForEach(group, range => SaveRange(saved, content, range));
        }
    }

    /// <summary>Saves a range that was not saved before.</summary>
    /// <returns>The extents that were put into the file's map, in that order.</returns>
    public List<Extent> SaveRange(SavedFile saved, Descriptor content, Extent range)
    {
        List<Extent> extents = [range, .. ExtentWriter.DataIn(content, range, source: 0).Select(data => Append(content, data))];
        extents.ForEach(saved.Extents.Put);
        return extents;
    }

    /// <summary>Extends this record to the end of the next one, so that the next one can be deleted.</summary>
    public void Absorb(UndoRecord next, CancellationToken cancel)
    {
        next.Verify(cancel);
        foreach (var (inode, later) in next.Index.Files.Where(file => Includes(file.Key)))
        {
            var saved = Save(inode, later.Size, later.Metadata)!;
            foreach (var (name, target) in later.Entries)
            {
                saved.Entries.TryAdd(name, target);
            }

            foreach (var gap in later.Extents.All.SelectMany(extent => saved.Extents.GapsIn(extent.Clip(0, saved.Size))))
            {
                cancel.ThrowIfCancellationRequested();
                saved.Extents.Put(gap.Source == Extent.Hole ? gap : Append(next._blocks, gap));
            }
        }

        Index.CreatedLater.UnionWith(next.Index.CreatedLater);
        using var trash = Folder.EnsureFolder(TrashName);
        using var nextTrash = next.Folder.EnsureFolder(TrashName);
        foreach (var name in nextTrash.Names().Where(name => Includes(ulong.Parse(name, CultureInfo.InvariantCulture))))
        {
            nextTrash.Rename(name, trash, name);
        }

        trash.Flush();
        Store();
    }

    /// <summary>Writes the saved ranges that are still in memory as a part.</summary>
    public void WriteBlocks()
    {
        if (_unwritten.Length == 0)
        {
            return;
        }

        var (start, end) = (Written, Written + _unwritten.Length);
        _blocks.Write(_unwritten.Written, start);
        if (start / ExtentWriter.MaxDirtyBytes != end / ExtentWriter.MaxDirtyBytes)
        {
            _blocks.WriteBack();
        }

        Index.Parts.Add((end, XxHash3.HashToUInt64(_unwritten.Written)));
        _unwritten.Clear();
        _hasUnflushed = true;
    }

    public void Store()
    {
        WriteBlocks();
        if (_hasUnflushed)
        {
            _blocks.FlushData();
            _blocks.DropCache(0, 0);
            _hasUnflushed = false;
        }

        CheckedFile.Write(Folder, UndoIndex.FileName, Index.Encode());
    }

    /// <summary>Flushes the parts that <see cref="WriteBlocks"/> has written. Another thread may save more meanwhile.</summary>
    public void FlushBlocks() => _blocks.FlushData();

    /// <summary>Stores the index, which then has everything in a sender's log, and deletes that log.</summary>
    public void EndLog()
    {
        Store();
        Folder.Remove(UndoLog.FileName);
        Folder.Flush();
    }

    public void Dispose()
    {
        _blocks.Dispose();
        Folder.Dispose();
    }

    /// <summary>Returns the ranges of sorted extents as holes, with neighbours joined.</summary>
    private static IEnumerable<Extent> Joined(IEnumerable<Extent> extents)
    {
        var range = new Extent(0, 0);
        foreach (var extent in extents)
        {
            if (extent.Start != range.End)
            {
                yield return range;
                range = range with { Start = extent.Start };
            }

            range = range with { End = extent.End };
        }

        yield return range;
    }

    /// <exception cref="InvalidDataException">The saved blocks have changed on the disk.</exception>
    private void Verify(CancellationToken cancel)
    {
        var buffer = new byte[Math.Min(PartBytes, Written)];
        for (var part = 0; part < Index.Parts.Count; part++)
        {
            cancel.ThrowIfCancellationRequested();
            Index.VerifyPart(_blocks, part, buffer);
        }
    }

    private Extent Append(Descriptor source, Extent extent)
    {
        var stored = extent with { SourceOffset = Written + _unwritten.Length };
        source.ReadExactly(_unwritten.Extend((int)extent.Length), extent.SourceOffset);
        if (_unwritten.Length >= PartBytes)
        {
            WriteBlocks();
        }

        return stored;
    }
}
