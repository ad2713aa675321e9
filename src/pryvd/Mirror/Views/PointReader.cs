using Pryvd.Mirror.Files;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Views;

/// <summary>
/// Reads a point of the history while the tree changes. Old states are saved before the tree changes, so each call first reads the
/// tree, then refreshes the records, and prefers what they have. It needs no lock on either. Calls must come one at a time.
/// </summary>
internal sealed class PointReader : IDisposable
{
    public const int SectorBytes = 512;

    /// <summary>No file system gives a file this number.</summary>
    private const ulong MarkerInode = ulong.MaxValue - 1;

    private readonly PointRecords _records;
    private readonly FileLocator _locator;
    private readonly HistoryBase? _base;
    private readonly List<OwnerChange> _owners;
    private readonly (string Name, PresentFile File)? _marker;
    private readonly byte[] _scratch = GC.AllocateUninitializedArray<byte>(256 << 10);

    /// <param name="work">The folder that contains the history.</param>
    /// <param name="tree">Null if <paramref name="saved"/> has taken its place.</param>
    /// <param name="marker">A file that replaces the one of the same name in the root, which a promotion changes without a record.</param>
    public PointReader(string work, long point, Descriptor? tree, HistoryBase? saved, string? marker)
    {
        using var folder = Descriptor.OpenPath(work, Posix.Folder);
        using var markerFile = marker is null ? null : Descriptor.OpenPath(marker, Posix.PathOnly);
        (Point, _base, _owners) = (point, saved, OwnerChange.ReadAll(work));
        Root = new PointFile(saved?.Root ?? tree!.Stat().Inode, Parent: null, "");
        _records = new PointRecords(work, point);
        _locator = new FileLocator(tree is null ? [] : [tree.Share(), folder.EnsureFolder(BatchApplier.StagingName)], _records);
        _marker = markerFile is null ? null : (Path.GetFileName(marker!), new PresentFile(markerFile.Share(), isInTrash: false));
    }

    public long Point { get; }

    public PointFile Root { get; }

    /// <summary>A name that listings of the root leave out.</summary>
    public string? Hidden { get; init; }

    /// <exception cref="IOException">The point can no longer be read.</exception>
    public void Check() => _records.Refresh();

    public PointFile? Lookup(PointFile folder, string name)
    {
        var inode = BaseOf(folder) is { } saved
            ? saved.Entries.GetValueOrDefault(name)
            : Open(folder).Handle.Find(name)?.Inode ?? 0;
        inode = StatesAfterRead(folder)
            .Select(state => state.Entries.GetValueOrDefault(name, ulong.MaxValue))
            .FirstOrDefault(old => old != ulong.MaxValue, inode);
        if (folder == Root)
        {
            inode = name == _marker?.Name ? MarkerInode : inode;
            inode = TreePath.IsUnnamed(name) ? 0 : inode;
        }

        return inode == 0 ? null : new PointFile(inode, folder, name);
    }

    /// <summary>Returns the entries of a folder, always in the same order.</summary>
    public List<(string Name, ulong Inode, bool MayBeFolder)> List(PointFile folder)
    {
        var latest = BaseOf(folder)?.Entries.Select(entry => (entry.Key, entry.Value, true)).ToList()
            ?? Open(folder).Handle.Entries();
        var old = StatesAfterRead(folder).SelectMany(state => state.Entries).Select(entry => (entry.Key, entry.Value, true));
        return Visible(
            folder,
            (folder == Root && _marker is { } marker ? old.Prepend((marker.Name, MarkerInode, false)) : old).Concat(latest)
        );
    }

    /// <summary>Returns the entries that a folder of the point has now.</summary>
    public List<(string Name, ulong Inode, bool MayBeFolder)> ListPresent(PointFile folder) =>
        Visible(folder, Open(folder).Handle.Entries());

    /// <summary>Returns the files that were changed between this point and a later one, with the ranges that were saved.</summary>
    public Dictionary<ulong, ExtentMap> ChangedRanges(long before)
    {
        _records.Refresh();
        var changed = new Dictionary<ulong, ExtentMap>();
        foreach (var (inode, saved) in _records.All.Where(record => record.Point < before).SelectMany(record => record.Files))
        {
            changed.TryAdd(inode, new ExtentMap());
            foreach (var extent in saved.Extents.All)
            {
                changed[inode].Put(extent);
            }
        }

        return changed;
    }

    /// <summary>
    /// The number of links is at least the true one, which is enough for programs to find hard links. A file that was changed since
    /// gets the point's time as its time of change, so that a backup never takes it for unchanged.
    /// </summary>
    public FileStatus Stat(PointFile file)
    {
        var status = BaseOf(file) is not null ? _base!.StatusOf(file.Inode) : StatPresent(file);
        var states = StatesAfterRead(file).ToList();
        if (states is [var oldest, ..])
        {
            var savedBytes = states.SelectMany(state => state.Extents.All).Where(IsData).Sum(extent => extent.Length);
            status.Mode = (ushort)((uint)status.Type | oldest.Metadata.Permissions);
            (status.User, status.Group, status.Modified) = (
                oldest.Metadata.User,
                oldest.Metadata.Group,
                oldest.Metadata.Modified
            );
            status.Size = status.Type == FileType.Symlink ? status.Size : oldest.Size;
            status.Blocks = Math.Min(status.Blocks + SectorsFor(savedBytes), SectorsFor(status.Size));
            status.Changed = new Timestamp(Point / 1_000, (uint)(Point % 1_000 * 1_000_000) + 1);
        }

        var lostNames = _records.All.Sum(record => record.LostNames.GetValueOrDefault(file.Inode));
        status.Links = status.Type == FileType.Folder ? 1 : (uint)Math.Max(1, status.Links + lostNames);
        status.Inode = file.Inode;
        foreach (var change in _owners)
        {
            change.ApplyTo(ref status, file.Path);
        }

        return status;
    }

    public List<(string Name, byte[] Value)> Attributes(PointFile file)
    {
        var latest = BaseOf(file)?.Metadata ?? Metadata.From(Open(file).Handle);
        return (StatesAfterRead(file).FirstOrDefault()?.Metadata ?? latest).Attributes;
    }

    public string ReadLink(PointFile file) =>
        (BaseOf(file)?.Kind ?? Open(file).Handle.KindOf("", Open(file).Handle.Stat())).Target;

    /// <summary>Fills the buffer, unless the file ends first.</summary>
    public int Read(PointFile file, Span<byte> buffer, long offset)
    {
        var count = BaseOf(file) is { } saved ? _base!.Read(saved, buffer, offset) : Open(file).Content.Read(buffer, offset);
        buffer[count..].Clear();
        if (StatesAfterRead(file).FirstOrDefault() is not { } oldest)
        {
            return count;
        }

        var end = Math.Clamp(oldest.Size, offset, offset + buffer.Length);
        var done = new ExtentMap();
        foreach (var (record, state) in _records.StatesOf(file.Inode))
        {
            foreach (var extent in state.Extents.Within(offset, end).SelectMany(done.GapsIn).ToList())
            {
                var target = buffer.Slice((int)(extent.Start - offset), (int)extent.Length);
                target.Clear();
                if (IsData(extent))
                {
                    record.ReadBlocks(target, extent.SourceOffset, _scratch);
                }

                done.Put(extent);
            }
        }

        return (int)(end - offset);
    }

    /// <summary>Returns the first offset from the given one that may have data, or <see cref="long.MaxValue"/>.</summary>
    public long NextData(PointFile file, long offset)
    {
        var latest = BaseOf(file)?.NextData(offset) ?? Open(file).Content.NextData(offset);
        return StatesAfterRead(file)
            .SelectMany(state => state.Extents.Within(offset, latest).Where(IsData).Take(1))
            .Select(extent => extent.Start)
            .DefaultIfEmpty(latest)
            .Min();
    }

    /// <summary>Returns the first offset from the given one that is certainly in a hole, or beyond the end.</summary>
    public long NextHole(PointFile file, long offset)
    {
        while (true)
        {
            var start = offset;
            offset = BaseOf(file)?.NextHole(offset) ?? Open(file).Content.NextHole(offset);
            foreach (var state in StatesAfterRead(file))
            {
                foreach (var extent in state.Extents.Within(offset, long.MaxValue))
                {
                    if (extent.Start != offset || !IsData(extent))
                    {
                        break;
                    }

                    offset = extent.End;
                }
            }

            if (offset == start)
            {
                return offset;
            }
        }
    }

    public void Dispose()
    {
        _marker?.File.Dispose();
        _base?.Folder.Dispose();
        _locator.Dispose();
        _records.Dispose();
    }

    private static bool IsData(Extent extent) => extent.Source != Extent.Hole;

    private static long SectorsFor(long bytes) => (bytes + SectorBytes - 1) / SectorBytes;

    /// <summary>A hard link to such a file in the trash may have changed since the promotion, so the base comes first.</summary>
    private BaseFile? BaseOf(PointFile file) => _base?.Files.GetValueOrDefault(file.Inode);

    /// <summary>The first entry with a name counts.</summary>
    private List<(string Name, ulong Inode, bool MayBeFolder)> Visible(
        PointFile folder,
        IEnumerable<(string Name, ulong Inode, bool MayBeFolder)> entries
    ) =>
        [
            .. entries
                .DistinctBy(entry => entry.Name)
                .Where(entry => entry.Inode != 0 && !(folder == Root && (TreePath.IsUnnamed(entry.Name) || entry.Name == Hidden)))
                .OrderBy(entry => entry.Name, StringComparer.Ordinal),
        ];

    private PresentFile Open(PointFile file) => file.Inode == MarkerInode ? _marker!.Value.File : _locator.Open(file);

    private FileStatus StatPresent(PointFile file)
    {
        var present = Open(file);
        var status = present.Handle.Stat();
        status.Links -= present.IsInTrash && status.Links > 0 ? 1u : 0;
        return status;
    }

    private IEnumerable<SavedFile> StatesAfterRead(PointFile file)
    {
        _records.Refresh();
        return _records.StatesOf(file.Inode).Select(state => state.File);
    }
}
