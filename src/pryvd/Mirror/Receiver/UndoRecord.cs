using System.Globalization;
using System.IO.Hashing;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>The old state of one file, as far as it was changed.</summary>
internal sealed record SavedFile(long Size, Metadata Metadata)
{
    public ExtentMap Extents => field ??= new();

    /// <summary>The inodes that the names of a folder led to. 0 stands for a name that did not exist.</summary>
    public Dictionary<string, ulong> Entries => field ??= new(StringComparer.Ordinal);
}

/// <summary>
/// Everything that changed in the tree between one point of the history and the next, as it was at the first. Files are
/// identified by inode. Deleted files move to the record's trash, so their inodes are not reused.
/// </summary>
internal sealed class UndoRecord : IDisposable
{
    public const string TrashName = "trash";

    private const string IndexName = "index";
    private const int BufferBytes = 256 << 10;
    private const int PrefetchRanges = 32;

    private readonly Descriptor _folder;
    private readonly HashSet<ulong> _createdLater = [];

    /// <summary>The end and the checksum of each part of <see cref="Blocks"/> that was appended.</summary>
    private readonly List<(long End, ulong Checksum)> _parts = [];

    private readonly XxHash3 _checksum = new();
    private readonly ByteWriter _unwritten = new();
    private long _written;

    public UndoRecord(Descriptor history, string name)
    {
        using var folder = history.OpenFolder(name);
        CheckedFile.Read(folder, IndexName, Decode);
        Blocks = folder.Open("blocks", Posix.ReadWrite | Posix.Create);
        (_folder, _written) = (folder.Share(), _parts.LastOrDefault().End);
    }

    public Descriptor Blocks { get; }

    public Dictionary<ulong, SavedFile> Files { get; } = [];

    public static string TrashedName(ulong inode) => inode.ToString(CultureInfo.InvariantCulture);

    /// <summary>Whether the file may have existed at this point.</summary>
    public bool Includes(ulong inode) => !_createdLater.Contains(inode);

    public void Exclude(ulong inode) => _createdLater.Add(inode);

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
            foreach (var range in group)
            {
                saved.Extents.Put(range);
                foreach (var data in ExtentWriter.DataIn(content, range, source: 0))
                {
                    saved.Extents.Put(Append(content, data));
                }
            }
        }
    }

    /// <summary>Extends this record to the end of the next one, so that the next one can be deleted.</summary>
    public void Absorb(UndoRecord next, CancellationToken cancel)
    {
        next.Verify(cancel);
        foreach (var (inode, later) in next.Files.Where(file => Includes(file.Key)))
        {
            var saved = Save(inode, later.Size, later.Metadata)!;
            foreach (var (name, target) in later.Entries)
            {
                saved.Entries.TryAdd(name, target);
            }

            foreach (var gap in later.Extents.All.SelectMany(extent => saved.Extents.GapsIn(extent.Clip(0, saved.Size))))
            {
                cancel.ThrowIfCancellationRequested();
                saved.Extents.Put(gap.Source == Extent.Hole ? gap : Append(next.Blocks, gap));
            }
        }

        _createdLater.UnionWith(next._createdLater);
        using var trash = _folder.EnsureFolder(TrashName);
        using var nextTrash = next._folder.EnsureFolder(TrashName);
        foreach (var name in nextTrash.Names().Where(name => Includes(ulong.Parse(name, CultureInfo.InvariantCulture))))
        {
            nextTrash.Rename(name, trash, name);
        }

        trash.Flush();
        Store();
    }

    /// <exception cref="InvalidDataException">The saved blocks have changed on the disk.</exception>
    public void Verify(CancellationToken cancel)
    {
        var (offset, buffer) = (0L, new byte[Math.Min(BufferBytes, _written)]);
        foreach (var (end, expected) in _parts)
        {
            var checksum = new XxHash3();
            while (
                offset < end
                && Blocks.Read(buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - offset)), offset) is > 0 and var count
            )
            {
                cancel.ThrowIfCancellationRequested();
                checksum.Append(buffer.AsSpan(0, count));
                offset += count;
            }

            if (checksum.GetCurrentHashAsUInt64() != expected)
            {
                throw new InvalidDataException("the standby's history is damaged");
            }
        }
    }

    public void Store()
    {
        WriteBlocks();
        if (_written > _parts.LastOrDefault().End)
        {
            _parts.Add((_written, _checksum.GetCurrentHashAsUInt64()));
            _checksum.Reset();
            Blocks.FlushData();
            Blocks.DropCache(0, 0);
        }

        var writer = new ByteWriter();
        writer.WriteList(_parts, part => writer.Write(part.End).Write(part.Checksum));
        writer.WriteList(_createdLater, inode => writer.Write(inode));
        writer.WriteList(Files, file =>
        {
            file.Value.Metadata.Encode(writer.Write(file.Key).Write(file.Value.Size)).WriteExtents(file.Value.Extents.All);
            writer.WriteList(file.Value.Entries, entry => writer.WriteText(entry.Key).Write(entry.Value));
        });
        CheckedFile.Write(_folder, IndexName, writer);
    }

    public void Dispose()
    {
        Blocks.Dispose();
        _folder.Dispose();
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

    private UndoRecord Decode(ref ByteReader reader)
    {
        _parts.AddRange(reader.ReadList((ref item) => (item.Read<long>(), item.Read<ulong>())));
        _createdLater.UnionWith(reader.ReadList((ref item) => item.Read<ulong>()));
        for (var count = reader.Read<int>(); count > 0; count--)
        {
            var saved = Files[reader.Read<ulong>()] = new SavedFile(reader.Read<long>(), Metadata.Decode(ref reader));
            reader.ReadExtents().ForEach(saved.Extents.Put);
            reader
                .ReadList((ref item) => (Name: item.ReadText(), Inode: item.Read<ulong>()))
                .ForEach(entry => saved.Entries[entry.Name] = entry.Inode);
        }

        return this;
    }

    /// <summary>The first saved state of a file is the one that counts.</summary>
    private SavedFile? Save(ulong inode, long size, Metadata metadata)
    {
        if (!Includes(inode))
        {
            return null;
        }

        Files.TryAdd(inode, new SavedFile(size, metadata));
        return Files[inode];
    }

    private Extent Append(Descriptor source, Extent extent)
    {
        var stored = extent with { SourceOffset = _written + _unwritten.Length };
        source.ReadExactly(_unwritten.Extend((int)extent.Length), extent.SourceOffset);
        if (_unwritten.Length >= BufferBytes)
        {
            WriteBlocks();
        }

        return stored;
    }

    private void WriteBlocks()
    {
        _checksum.Append(_unwritten.Written);
        Blocks.Write(_unwritten.Written, _written);
        if (_written / ExtentWriter.MaxDirtyBytes != (_written + _unwritten.Length) / ExtentWriter.MaxDirtyBytes)
        {
            Blocks.WriteBack();
        }

        _written += _unwritten.Length;
        _unwritten.Clear();
    }
}
