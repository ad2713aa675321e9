using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>Writes a point of the history to a folder as plain files. The tree must not change meanwhile.</summary>
/// <param name="tree">Null if <paramref name="saved"/> has taken its place.</param>
internal sealed class HistoryExport(Descriptor? tree, HistoryBase? saved, Descriptor target, CancellationToken cancel)
    : IDisposable
{
    /// <summary>The source of the extents that are still in the file itself.</summary>
    private const int Unchanged = int.MaxValue;

    /// <summary>The record of the point and all later ones, oldest first.</summary>
    private readonly List<UndoRecord> _records = [];

    private readonly List<Descriptor> _trashes = [];
    private readonly Dictionary<ulong, (Descriptor Root, string Path, FileKind Kind)> _locations = [];
    private readonly Dictionary<ulong, string> _exported = [];
    private readonly BlockHashes _buffer = new();
    private Descriptor? _source;

    private ExtentWriter Writer => field ??= new(source => source == Unchanged ? _source! : _records[source].Blocks);

    public void Run(History history, long point)
    {
        Load(history, point);
        var folders = new List<(string Path, Metadata Metadata)>();
        var pending = new Stack<(string Path, ulong Inode)>([("", saved?.Root ?? tree!.Stat().Inode)]);
        while (pending.TryPop(out var item))
        {
            using var source = Open(item.Inode);
            using var folder = target.OpenFolder(item.Path);
            var latest = LatestOf(item.Inode, source);
            folders.Add((item.Path, StateOf(item.Inode, latest).Metadata));
            foreach (var (name, inode) in EntriesOf(item.Inode, latest))
            {
                var path = TreePath.Join(item.Path, name);
                if (inode != 0 && !TreePath.IsUnnamed(path) && Export(inode, folder, name, path).IsFolder)
                {
                    pending.Push((path, inode));
                }
            }
        }

        foreach (var (path, metadata) in folders)
        {
            using var folder = target.OpenFolder(path);
            metadata.ApplyTo(folder);
        }

        target.FlushDisk();
    }

    public void Dispose()
    {
        _records.ForEach(record => record.Dispose());
        _trashes.ForEach(trash => trash.Dispose());
    }

    private void Load(History history, long point)
    {
        if (!history.Points.Contains(point))
        {
            throw new IOException("that snapshot no longer exists");
        }

        // An interrupted merge may have moved deleted files to an older point.
        foreach (var id in history.Points)
        {
            _trashes.Add(history.OpenTrash(id));
            if (id >= point)
            {
                _records.Add(history.Open(id));
                _records[^1].Verify(cancel);
            }
        }

        if (tree is not null)
        {
            _locations[tree.Stat().Inode] = (tree, "", new FileKind(FileType.Folder));
        }

        foreach (var root in _trashes.Append(tree).OfType<Descriptor>())
        {
            foreach (var (path, parent, name, status) in root.Walk())
            {
                cancel.ThrowIfCancellationRequested();
                _locations[status.Inode] = (root, path, parent.KindOf(name, status));
            }
        }
    }

    /// <summary>Returns null for a file of the base. A hard link to it in the trash may have changed since the promotion.</summary>
    private Descriptor? Open(ulong inode)
    {
        if (saved?.Files.ContainsKey(inode) == true)
        {
            return null;
        }

        return _locations.TryGetValue(inode, out var location)
            ? location.Root.OpenBelow(location.Path)
            : throw new InvalidDataException("a file of the standby's history is missing");
    }

    private BaseFile LatestOf(ulong inode, Descriptor? source) =>
        source is null ? saved!.Files[inode] : BaseFile.From(source, _locations[inode].Kind);

    /// <summary>Yields the saved states of a file, oldest first. The oldest that has a property decides.</summary>
    private IEnumerable<(int Source, SavedFile File)> SavedStates(ulong inode) =>
        _records
            .Index()
            .Where(record => record.Item.Files.ContainsKey(inode))
            .Select(record => (record.Index, record.Item.Files[inode]));

    private SavedFile StateOf(ulong inode, BaseFile latest) =>
        SavedStates(inode).FirstOrDefault().File ?? new SavedFile(latest.Size, latest.Metadata);

    private IEnumerable<KeyValuePair<string, ulong>> EntriesOf(ulong inode, BaseFile latest) =>
        SavedStates(inode)
            .SelectMany(state => state.File.Entries)
            .Concat(latest.Entries.Select(entry => KeyValuePair.Create(entry.Name, entry.Inode)))
            .DistinctBy(entry => entry.Key);

    private FileKind Export(ulong inode, Descriptor folder, string name, string path)
    {
        cancel.ThrowIfCancellationRequested();
        using var source = _source = Open(inode);
        var latest = LatestOf(inode, source);
        var kind = latest.Kind;
        if (!_exported.TryAdd(inode, path))
        {
            using var first = target.OpenBelow(_exported[inode]);
            folder.Link(name, first);
            return kind;
        }

        using var file = folder.Create(name, kind);
        var state = StateOf(inode, latest);
        if (kind.IsRegular)
        {
            saved?.WriteContent(latest, file, _buffer);
            Writer.Write(
                file,
                state.Size,
                ExtentsOf(inode, source, Math.Min(state.Size, latest.Size)).TakeWhile(_ => !cancel.IsCancellationRequested)
            );
            cancel.ThrowIfCancellationRequested();
        }

        if (!kind.IsFolder)
        {
            state.Metadata.ApplyTo(file);
        }

        return kind;
    }

    private IEnumerable<Extent> ExtentsOf(ulong inode, Descriptor? source, long size)
    {
        var extents = new ExtentMap();
        foreach (var extent in source is null ? [] : ExtentWriter.DataIn(source, new Extent(0, size), Unchanged))
        {
            extents.Put(extent);
        }

        foreach (var (index, state) in SavedStates(inode).Reverse())
        {
            foreach (var extent in state.Extents.All)
            {
                extents.Put(extent.Source == Extent.Hole ? extent : extent with { Source = index });
            }
        }

        return extents.All;
    }
}
