using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>
/// Finds the steps that turn a later state of a tree into a point of its history. It lists all folders, but reads only what the
/// undo records between both states name. A file or folder that has moved is written again.
/// </summary>
internal sealed class Difference
{
    private const int BufferBytes = 256 << 10;
    private const long BytesPerEntry = 4_096;

    /// <summary>The instance is stopped while its data is compared.</summary>
    private const long MaxSmallBytes = 128 << 20;

    /// <summary>A small file costs a seek, and counts as this much.</summary>
    private const long MinBytesPerFile = 32 << 10;

    private readonly PointReader _point;
    private readonly PointReader? _later;
    private readonly Dictionary<ulong, ExtentMap> _changed;
    private readonly ILookup<string, long> _damaged;

    /// <summary>The files that both states have. The list ends when they are more than <see cref="MaxSmallBytes"/>.</summary>
    private readonly List<PointFile> _common = [];

    /// <summary>The names that must go, because the point has no such name or another file there.</summary>
    private readonly List<string> _removed = [];

    /// <summary>Folders come before their entries.</summary>
    private readonly List<(PointFile File, FileType Type, long Bytes)> _created = [];

    private readonly List<(PointFile File, ExtentMap Ranges)> _updated = [];

    /// <summary>The files to create that have several names, and a name that exists by then.</summary>
    private readonly Dictionary<ulong, string?> _linked = [];

    private long _commonBytes;

    /// <param name="later">Null for the tree as it is.</param>
    /// <param name="damaged">The <see cref="DamagedBlocks"/> of the folder that gets the steps, and should equal the later state.</param>
    public Difference(PointReader point, PointReader? later, ILookup<string, long> damaged)
    {
        (_point, _later, _damaged) = (point, later, damaged);
        _changed = point.ChangedRanges(before: later?.Point ?? long.MaxValue);
        NoteIfChanged(point.Root);
        Compare(NoteIfChanged, OnDifferent);
        if (_linked.Count > 0)
        {
            Compare(NoteIfLinked, (_, _) => { });
        }
    }

    /// <summary>About how much the steps write.</summary>
    public long Bytes =>
        _created.Sum(item => item.Bytes + BytesPerEntry)
        + _updated.Sum(item => item.Ranges.All.Sum(range => range.Length) + BytesPerEntry);

    public void WriteTo(Patch patch)
    {
        if (_later is not null && _damaged.Count == 0)
        {
            WriteExpectations(patch, _later);
        }

        var buffer = new byte[BufferBytes];
        _removed.ForEach(patch.Remove);
        var written = new List<PointFile>();
        foreach (var (file, type, _) in _created)
        {
            var path = PathOf(file);
            if (_linked.GetValueOrDefault(file.Inode) is { } existing)
            {
                patch.Link(path, existing);
                continue;
            }

            var status = _point.Stat(file);
            patch.Create(path, new FileKind(type, status.Device, type == FileType.Symlink ? _point.ReadLink(file) : ""));
            if (type == FileType.Regular)
            {
                WriteRange(patch, file, new Extent(0, status.Size), buffer, isNew: true);
            }

            written.Add(file);
            if (_linked.ContainsKey(file.Inode))
            {
                _linked[file.Inode] = path;
            }
        }

        foreach (var (file, ranges) in _updated)
        {
            foreach (var range in ranges.Within(0, _point.Stat(file).Size))
            {
                WriteRange(patch, file, range, buffer, isNew: false);
            }
        }

        // The times of folders are set after all names have changed.
        foreach (var file in written.Concat(_updated.Select(item => item.File)))
        {
            var status = _point.Stat(file);
            patch.Finish(
                PathOf(file),
                status.Size,
                Metadata.WithoutAttributes(status) with
                {
                    Attributes = _point.Attributes(file),
                }
            );
        }

        _later?.Check();
        _point.Check();
        patch.End();
    }

    private static string PathOf(PointFile file) => file.Path.TrimStart('/');

    /// <summary>Visits the entries of the folders that both states have at the same path.</summary>
    /// <param name="onDifferent">Gets the path of a name, and the file that the point has there, if any.</param>
    private void Compare(Action<PointFile> onSame, Action<string, PointFile?> onDifferent)
    {
        var pending = new Stack<PointFile>([_point.Root]);
        while (pending.TryPop(out var folder))
        {
            var later = (_later?.List(folder) ?? _point.ListPresent(folder)).ToDictionary(
                entry => entry.Name,
                entry => entry.Inode
            );
            foreach (var entry in _point.List(folder))
            {
                var file = new PointFile(entry.Inode, folder, entry.Name);
                if (!later.Remove(entry.Name, out var inode) || inode != entry.Inode)
                {
                    onDifferent(PathOf(file), file);
                    continue;
                }

                onSame(file);
                if (entry.MayBeFolder && _point.Stat(file).Type == FileType.Folder)
                {
                    pending.Push(file);
                }
            }

            foreach (var name in later.Keys)
            {
                onDifferent(TreePath.Join(PathOf(folder), name), null);
            }
        }
    }

    private void NoteIfChanged(PointFile file)
    {
        _changed.Remove(file.Inode, out var ranges);
        foreach (var offset in _damaged.Count == 0 ? [] : _damaged[PathOf(file)])
        {
            (ranges ??= new ExtentMap()).Put(new Extent(offset, offset + BlockHashes.BlockBytes));
        }

        if (ranges is not null)
        {
            _updated.Add((file, ranges));
        }

        if (_later is not null && _commonBytes <= MaxSmallBytes)
        {
            _commonBytes += Math.Max(_later.Stat(file).Size, MinBytesPerFile);
            _common.Add(file);
        }
    }

    /// <summary>
    /// Lets the data folder find its damage before it is patched. A small folder is compared as a whole. A large one is scrubbed
    /// after the restore, so it needs only the chunks that the standby's catch-up would copy before that.
    /// </summary>
    private void WriteExpectations(Patch patch, PointReader later)
    {
        var buffer = new byte[BlockHashes.RangeBytes];
        var files =
            _commonBytes <= MaxSmallBytes
                ? _common.Select(file => (file, (ExtentMap?)null))
                : _updated.Select(item => (item.File, (ExtentMap?)item.Ranges));
        foreach (var (file, ranges) in files)
        {
            if (later.Stat(file) is not { Type: FileType.Regular, Size: var size })
            {
                continue;
            }

            var chunks = ranges is null ? null : ChunksOf(ranges, size, _point.Stat(file).Size);
            for (long offset = 0; offset < size; offset += buffer.Length)
            {
                if (chunks?.Contains(offset) != false && TryHash(later, file, offset, buffer) is { } hashes)
                {
                    patch.Expect(PathOf(file), offset, hashes);
                }
            }
        }
    }

    private static ChangedRanges ChunksOf(ExtentMap ranges, long size, long restoredSize)
    {
        var chunks = new ChangedRanges();
        foreach (var range in ranges.All)
        {
            chunks.Add(range.Start, range.End);
        }

        if (size != restoredSize)
        {
            chunks.Add(Math.Min(size, restoredSize), Math.Min(size, restoredSize) + 1);
        }

        return chunks;
    }

    /// <returns>Null for a hole, and for a range that the standby's disk cannot read.</returns>
    private static UInt128[]? TryHash(PointReader state, PointFile file, long offset, byte[] buffer)
    {
        try
        {
            if (state.NextData(file, offset) - offset >= buffer.Length)
            {
                return null;
            }

            var range = buffer.AsSpan(0, state.Read(file, buffer, offset));
            var hashes = new UInt128[(range.Length + BlockHashes.BlockBytes - 1) / BlockHashes.BlockBytes];
            for (var index = 0; index < hashes.Length; index++)
            {
                hashes[index] = BlockHashes.Hash(BlockHashes.BlockAt(range, index * BlockHashes.BlockBytes));
            }

            return hashes;
        }
        catch (PosixException failure) when (failure.Error == Errno.InputOutput)
        {
            return null;
        }
    }

    private void NoteIfLinked(PointFile file)
    {
        if (_linked.ContainsKey(file.Inode))
        {
            _linked[file.Inode] = PathOf(file);
        }
    }

    private void OnDifferent(string path, PointFile? replacement)
    {
        // A name that the later state lacks is removed too, so that an interrupted patch can start again.
        _removed.Add(path);
        var pending = new Stack<PointFile>(replacement is null ? [] : [replacement]);
        while (pending.TryPop(out var file))
        {
            var status = _point.Stat(file);
            var isFurtherName = status.Links > 1 && !_linked.TryAdd(file.Inode, null);
            _created.Add((file, status.Type, isFurtherName ? 0 : status.Blocks * PointReader.SectorBytes));
            if (status.Type == FileType.Folder)
            {
                _point.List(file).ForEach(entry => pending.Push(new PointFile(entry.Inode, file, entry.Name)));
            }
        }
    }

    private void WriteRange(Patch patch, PointFile file, Extent range, byte[] buffer, bool isNew)
    {
        var path = PathOf(file);
        for (var offset = range.Start; offset < range.End; )
        {
            var data = Math.Min(_point.NextData(file, offset), range.End);
            if (data > offset && !isNew)
            {
                patch.Zero(path, offset, data - offset);
            }

            var content = buffer.AsSpan(0, (int)Math.Min(buffer.Length, range.End - data));
            if (_point.Read(file, content, data) != content.Length)
            {
                throw new EndOfStreamException("a file of the history is shorter than it was");
            }

            patch.Write(path, data, content);
            offset = data + content.Length;
        }
    }
}
