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

    private readonly PointReader _point;
    private readonly PointReader? _later;
    private readonly Dictionary<ulong, ExtentMap> _changed;
    private readonly Dictionary<string, UInt128[]> _hashes;

    /// <summary>The names that must go, because the point has no such name or another file there.</summary>
    private readonly List<string> _removed = [];

    /// <summary>Folders come before their entries.</summary>
    private readonly List<(PointFile File, FileType Type, long Bytes)> _created = [];

    private readonly List<(PointFile File, ExtentMap Ranges)> _updated = [];

    /// <summary>The files to create that have several names, and a name that exists by then.</summary>
    private readonly Dictionary<ulong, string?> _linked = [];

    /// <param name="later">Null for the tree as it is.</param>
    /// <param name="hashes">The <see cref="TreeHashes"/> of the folder that gets the steps, and should equal the later state.</param>
    public Difference(PointReader point, PointReader? later, Dictionary<string, UInt128[]> hashes)
    {
        (_point, _later, _hashes) = (point, later, hashes);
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
        foreach (var block in FindDamagedBlocks(file))
        {
            (ranges ??= new ExtentMap()).Put(block);
        }

        if (ranges is not null)
        {
            _updated.Add((file, ranges));
        }
    }

    private IEnumerable<Extent> FindDamagedBlocks(PointFile file)
    {
        if (
            _later is null
            || _hashes.Count == 0
            || !_hashes.TryGetValue(PathOf(file), out var hashes)
            || _later.Stat(file) is not { Type: FileType.Regular, Size: var size }
        )
        {
            yield break;
        }

        var buffer = new byte[BlockHashes.BlockBytes];
        for (long index = 0; index < hashes.Length || index * buffer.Length < size; index++)
        {
            var offset = index * buffer.Length;
            var count = _later.Read(file, buffer, offset);
            if (index >= hashes.Length || hashes[index] != BlockHashes.Hash(buffer.AsSpan(0, count)))
            {
                yield return new Extent(offset, offset + buffer.Length);
            }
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
