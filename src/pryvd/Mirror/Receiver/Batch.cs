using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Receiver;

/// <summary>
/// Plays changes in memory on top of the tree, which it only reads. The result is their net effect: repeated writes are merged,
/// and a file that was created and deleted never reaches the tree.
/// </summary>
internal sealed class Batch
{
    private readonly Descriptor _tree;
    private readonly Func<int, Descriptor> _segments;
    private readonly ScrubChecker _scrub;
    private readonly Dictionary<ulong, BatchFile> _originals = [];
    private readonly List<BatchFile> _created = [];
    private int _count;

    /// <summary>Most changes have the path of the previous one.</summary>
    private (string? Path, BatchFile? File) _last;

    public Batch(Descriptor tree, Func<int, Descriptor> segments, ScrubChecker scrub)
    {
        (_tree, _segments, _scrub) = (tree, segments, scrub);
        Root = Load("", tree, new FileKind(FileType.Folder));
    }

    public BatchFile Root { get; }

    public IEnumerable<BatchFile> Originals => _originals.Values;

    /// <summary>After <see cref="Add"/> has failed, the path of the change that does not fit.</summary>
    public string? FailedPath { get; private set; }

    /// <summary>The number of created files that still have a name.</summary>
    public int NewFiles => _created.Count(file => file.Links > 0);

    /// <param name="offset">Where the changes are in their segment.</param>
    /// <exception cref="InvalidDataException">A change does not fit the tree.</exception>
    public void Add(ReadOnlySpan<byte> changes, int source, long offset)
    {
        for (var reader = new ByteReader(changes); !reader.Rest.IsEmpty; )
        {
            var change = Change.Decode(ref reader);
            var dataOffset = offset + changes.Length - reader.Rest.Length - change.Data.Length;
            FailedPath = change.Path;
            switch (change.Kind)
            {
                case ChangeKind.Check:
                    _scrub.Check(change, Find(change.Path), _segments);
                    break;
                case ChangeKind.EndScrub:
                    _scrub.End(change.Offset);
                    break;
                case <= ChangeKind.Exchange:
                    ChangeNames(change);
                    break;
                default:
                    ChangeFile(change, new Extent(change.Offset, change.Offset + change.Data.Length, source, dataOffset));
                    break;
            }
        }

        FailedPath = null;
    }

    private void ChangeNames(in Change change)
    {
        switch (change.Kind)
        {
            case ChangeKind.Create:
                var data = new ByteReader(change.Data);
                var created = new BatchFile(_count++, data.ReadKind(), original: null)
                {
                    Metadata = Metadata.Decode(ref data),
                    IsChanged = true,
                };
                _created.Add(created);
                Require(Replace(change.Path, created) is null);
                break;
            case ChangeKind.Link:
                var linked = Resolve(change.Path);
                Require(!linked.Kind.IsFolder && Replace(change.NewPath, linked) is null);
                break;
            case ChangeKind.Remove:
                Require(Replace(change.Path, null) is { } removed && !HasEntries(removed));
                break;
            case ChangeKind.Rename or ChangeKind.Exchange:
                // The file is detached first, so a folder cannot move into itself.
                var moved = Replace(change.Path, null);
                var other = Replace(change.NewPath, moved);
                Require(moved is not null);
                Require(
                    change.Kind == ChangeKind.Exchange ? Replace(change.Path, other) is null : other is null || !HasEntries(other)
                );
                break;
            default:
                throw new InvalidDataException("a change has an unknown kind");
        }
    }

    private static void Require(bool condition)
    {
        if (!condition)
        {
            throw new InvalidDataException("a change does not fit the standby's files, so another program has modified one side");
        }
    }

    private void ChangeFile(in Change change, Extent written)
    {
        var file = Resolve(change.Path);
        file.IsChanged = true;
        Require(file.Kind.IsRegular || change.Kind is ChangeKind.SetMetadata or ChangeKind.Touch);
        switch (change.Kind)
        {
            case ChangeKind.Write:
                file.Extents.Put(written);
                file.Size = Math.Max(file.Size, written.Length > 0 ? written.End : 0);
                break;
            case ChangeKind.Resize:
                file.Extents.Put(new Extent(change.Offset, file.Size));
                if (change.Offset <= file.Size)
                {
                    file.Space.Truncate(change.Offset);
                }

                file.Size = change.Offset;
                break;
            case ChangeKind.Zero:
                file.Extents.Put(new Extent(change.Offset, change.Offset + change.Length));
                file.Space.Free(change.Offset, change.Offset + change.Length);
                break;
            case ChangeKind.Touch when change.Length > 0:
                file.Space.Reserve(change.Offset, change.Offset + change.Length);
                break;
            case ChangeKind.SetMetadata:
                var data = new ByteReader(change.Data);
                file.Metadata = Metadata.Decode(ref data);
                return;
            case not ChangeKind.Touch:
                throw new InvalidDataException("a change has an unknown kind");
        }

        file.Metadata = file.Metadata with { Modified = change.Modified };
    }

    private bool HasEntries(BatchFile file) => file.Kind.IsFolder && file.NamesIn(_tree).Any();

    /// <returns>The file that had the path before.</returns>
    private BatchFile? Replace(string path, BatchFile? file)
    {
        var (folder, name) = TreePath.Split(path);
        var parent = Resolve(folder);
        var (before, previous) = EntryOf(parent, name);
        parent.Entries[name] = (before, file);
        parent.IsChanged = true;
        previous?.Links -= 1;
        file?.Links += 1;
        return previous;
    }

    private BatchFile Resolve(string path)
    {
        var file = Find(path);
        Require(file is not null);
        return file!;
    }

    private BatchFile? Find(string path)
    {
        if (path != _last.Path)
        {
            var file = Root;
            foreach (var name in TreePath.Names(path))
            {
                file = file is { Kind.IsFolder: true } ? EntryOf(file, name).After : null;
            }

            _last = (path, file);
        }

        return _last.File;
    }

    private (BatchFile? Before, BatchFile? After) EntryOf(BatchFile parent, string name)
    {
        Require(parent.Kind.IsFolder);
        if (!parent.Entries.TryGetValue(name, out var entry))
        {
            var found = parent.Original is { } original ? Load(original.Path, name) : null;
            parent.Entries[name] = entry = (found, found);
        }

        return entry;
    }

    private BatchFile? Load(string parent, string name)
    {
        using var folder = _tree.OpenFolder(parent);
        if (folder.Find(name) is not { } status)
        {
            return null;
        }

        using var file = folder.Open(name, status.Type);
        return _originals.GetValueOrDefault(status.Inode) ?? Load(TreePath.Join(parent, name), file, folder.KindOf(name, status));
    }

    private BatchFile Load(string path, Descriptor file, FileKind kind)
    {
        var status = file.Stat();
        var original = new OriginalFile(path, status.Inode, status.Links, kind.IsRegular ? status.Size : 0, Metadata.From(file));
        return _originals[status.Inode] = new BatchFile(_count++, kind, original) { Metadata = original.Metadata };
    }
}
