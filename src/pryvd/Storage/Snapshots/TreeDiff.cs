namespace Pryvd.Snapshots;

/// <summary>The result of one scan that compares a source folder with its destination.</summary>
/// <param name="Manifest">The list of files as they were read. The destination matches it once the changes are applied.</param>
/// <param name="IsQuiet">
/// Whether no file changed since the previous scan. If so, the result is a consistent snapshot as of the start of this scan, even
/// without pausing the instance.
/// </param>
internal sealed record PassResult(TreeEntry Manifest, bool IsQuiet);

/// <summary>
/// Scans a source folder once and emits the changes that make a destination folder match it. The source may change during the
/// scan. The next scan finds any changes that were missed.
/// </summary>
/// <param name="emit">Receives the changes one at a time, in the order in which they must be applied.</param>
/// <param name="settledBefore">
/// Returns the cutoff time before which file change times (ctime) can be trusted. See <see cref="TreeScanner"/>.
/// </param>
internal sealed class TreeDiff(Action<TreeChange> emit, Func<DiskFolder, uint, long> settledBefore, CancellationToken cancel)
{
    private readonly Lock _emitLock = new();

    /// <summary>
    /// For each file with several hard links: the first path at which it was found, and whether the destination file was
    /// recreated with a new inode.
    /// </summary>
    private readonly Dictionary<FileIdentity, (string Path, bool IsNew)> _firstNames = [];

    private long _changes;
    private bool _sawChange;

    /// <summary>Finds the changed blocks of a file. If null, changed files are read completely.</summary>
    public IBlockTracker? Tracker { get; init; }

    /// <summary>If null, all files are copied block by block.</summary>
    public IFileSharer? Sharer { get; init; }

    /// <inheritdoc cref="TreeScanner.MaxEntries"/>
    public long MaxEntries { get; init; } = long.MaxValue;

    /// <summary>Finds the files with direct writes. Null if no program writes to the folder.</summary>
    public DirectWriters? DirectWriters { get; init; }

    /// <summary>Whether a block that the disk cannot read gets the hash <see cref="FileDiff.Unreadable"/> and is skipped.</summary>
    public bool ToleratesDamage { get; init; }

    /// <summary>Whether files are read from the disk even if they are cached.</summary>
    public bool BypassesCache { get; init; }

    /// <inheritdoc cref="TreeScanner.Excluded"/>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <inheritdoc cref="TreeScanner.ChangedInodes"/>
    public HashSet<ulong>? ChangedInodes { get; init; }

    /// <summary>The journal that records which files were read, or null if there is none.</summary>
    public ReadJournal? Journal { get; init; }

    /// <summary>
    /// The number of threads for background scans: half of the processors, which leaves the rest for the running instances.
    /// </summary>
    public static int BackgroundThreads => Math.Max(1, Environment.ProcessorCount / 2);

    public int Threads { get; init; } = BackgroundThreads;

    /// <summary>Scans the source folder once and emits the changes.</summary>
    /// <param name="known">The previous manifest of the source folder.</param>
    /// <param name="copy">
    /// The manifest of the destination folder. The scan is fastest if this is the same object as the source folder's previous
    /// manifest.
    /// </param>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public PassResult Run(DiskFolder root, TreeEntry known, TreeEntry copy)
    {
        var scanner = new TreeScanner(settledBefore, Threads, cancel)
        {
            Excluded = Excluded,
            MaxEntries = MaxEntries,
            ChangedInodes = ChangedInodes,
        };
        var found = scanner.Scan(root, known);
        var manifest = IsSame(found, copy) ? known : VisitFolder(root, "", found, copy);
        var isQuiet = !scanner.SawChange && !_sawChange;
        var isUnchanged = isQuiet && _changes == 0 && ReferenceEquals(known, copy);
        return new PassResult(isUnchanged ? known : manifest, isQuiet);
    }

    private static bool IsSame(ScannedEntry found, TreeEntry? copy) => found.Stat is null && ReferenceEquals(found.Known, copy);

    private static string Join(string folder, string name) => folder.Length == 0 ? name : $"{folder}/{name}";

    private void Emit(TreeChange change)
    {
        lock (_emitLock)
        {
            _changes++;
            emit(change);
        }
    }

    private TreeEntry VisitFolder(DiskFolder folder, string path, ScannedEntry found, TreeEntry? copy)
    {
        var changesBefore = _changes;
        if (copy is not { IsFolder: true })
        {
            Emit(new TreeChange(ChangeKind.Create, path, DiskEntry.FolderKind));
            copy = null;
        }

        var children = found.Children ?? Array.ConvertAll(found.Entry.Children, ScannedEntry.Unchanged);
        var copies = Match(path, children, found.Known, copy?.Children ?? []);
        var entries = new List<TreeEntry>(children.Length);
        for (var number = 0; number < children.Length; number++)
        {
            var (child, childCopy) = (children[number], copies[number]);
            if (IsSame(child, childCopy))
            {
                entries.Add(child.Entry);
            }
            else if (Visit(folder, Join(path, child.Entry.Name), child, childCopy) is { } entry)
            {
                entries.Add(entry);
            }
            else
            {
                _sawChange = true;
                Emit(new TreeChange(ChangeKind.Remove, Join(path, child.Entry.Name)));
            }
        }

        // If a child vanished during the scan, do not record this folder's ctime. The child may only seem gone because a parent
        // folder was renamed, and could reappear without changing the ctime.
        var result = found.Entry with
        {
            Children = [.. entries],
            Changed = entries.Count == children.Length ? found.Entry.Changed : 0,
        };
        return Finish(path, result, copy, changesBefore);
    }

    /// <summary>
    /// Pairs each source file with its destination file, and deletes destination files that have no source. A file that was
    /// renamed within the folder is renamed at the destination too, and compared under its old name.
    /// </summary>
    private TreeEntry?[] Match(string path, ScannedEntry[] children, TreeEntry? known, TreeEntry[] copies)
    {
        var matches = new TreeEntry?[children.Length];
        var vanished = new Dictionary<ulong, (TreeEntry Known, TreeEntry Copy)>();
        var number = 0;
        foreach (var copy in copies)
        {
            while (number < children.Length && string.CompareOrdinal(children[number].Entry.Name, copy.Name) < 0)
            {
                number++;
            }

            if (number < children.Length && children[number].Entry.Name == copy.Name)
            {
                matches[number] = copy;
                continue;
            }

            var previous = copy.HasContent ? known?.Child(copy.Name) : null;
            if (previous is not { HasContent: true } || !vanished.TryAdd(previous.Inode, (previous, copy)))
            {
                Emit(new TreeChange(ChangeKind.Remove, Join(path, copy.Name)));
            }
        }

        for (number = 0; number < children.Length && vanished.Count > 0; number++)
        {
            var child = children[number];
            var isNewFile = matches[number] is null && child is { Known: null, Stat: { IsFile: true, Links: 1 } };
            if (isNewFile && vanished.Remove(child.Entry.Inode, out var previous))
            {
                Emit(new TreeChange(ChangeKind.Rename, Join(path, child.Entry.Name), Text: previous.Copy.Name));
                matches[number] = previous.Copy;
                children[number] = child with { Known = previous.Known };
            }
        }

        foreach (var (_, copy) in vanished.Values)
        {
            Emit(new TreeChange(ChangeKind.Remove, Join(path, copy.Name)));
        }

        return matches;
    }

    /// <returns>Null if the file or folder has been deleted since it was scanned.</returns>
    private TreeEntry? Visit(DiskFolder folder, string path, ScannedEntry found, TreeEntry? copy)
    {
        cancel.ThrowIfCancellationRequested();
        if (found.Entry.IsFolder)
        {
            using var inner = folder.OpenFolder(found.Entry.Name);
            var isFolder = inner is not null && DiskFolder.StatHandle(inner.Handle).IsFolder;
            return isFolder ? VisitFolder(inner!, path, found, copy) : null;
        }

        FileIdentity? linked = found.Stat is { Links: > 1 } stat
            ? new FileIdentity(stat.Device, stat.Inode, found.Entry.Kind, stat.NodeDevice, found.Entry.Target)
            : null;
        if (linked is not null && _firstNames.TryGetValue(linked.Value, out var first))
        {
            if (first.IsNew || copy?.FirstPath != first.Path)
            {
                Emit(new TreeChange(ChangeKind.Link, path, Text: first.Path));
            }

            var length = found.Entry.Kind == DiskEntry.FileKind ? 0 : found.Entry.Length;
            return found.Entry with { FirstPath = first.Path, Length = length, Hashes = [] };
        }

        // Reuse the existing destination file only if it can safely be modified in place. For example, modifying a hard link
        // would also change the other paths that share its inode.
        var reusable = CanUpdate(copy, found.Entry) ? copy : null;
        var entry =
            found.Entry.Kind == DiskEntry.FileKind
                ? VisitFile(folder, path, found, reusable)
                : VisitSpecial(path, found.Entry, reusable);
        if (linked is not null && entry is not null)
        {
            _firstNames[linked.Value] = (path, reusable is null || (reusable.IsShared && !ReferenceEquals(entry, reusable)));
        }

        return entry;
    }

    private static bool CanUpdate(TreeEntry? copy, TreeEntry entry) =>
        copy is { FirstPath.Length: 0 }
        && copy.Kind == entry.Kind
        && (copy.HasContent || (copy.Target == entry.Target && copy.Length == entry.Length));

    /// <summary>Visits a symbolic link, named pipe, socket or device.</summary>
    private TreeEntry? VisitSpecial(string path, TreeEntry entry, TreeEntry? copy)
    {
        if (entry is { Kind: DiskEntry.LinkKind, Target.Length: 0 })
        {
            return null;
        }

        var changesBefore = _changes;
        if (copy is null)
        {
            Emit(new TreeChange(ChangeKind.Create, path, entry.Kind, entry.Length, entry.Target));
        }

        return Finish(path, entry with { FirstPath = "" }, copy, changesBefore);
    }

    private TreeEntry? VisitFile(DiskFolder folder, string path, ScannedEntry found, TreeEntry? copy)
    {
        var changesBefore = _changes;
        var known = found.Known is { HasContent: true } ? found.Known : null;
        var isKnown = ReferenceEquals(known, found.Entry);
        if (isKnown && copy?.Length == known!.Length && FileDiff.AreEqual(known.Hashes, copy.Hashes))
        {
            return Finish(path, known, copy, changesBefore);
        }

        using var file = folder.Read(found.Entry.Name);
        if (file is null || !DiskFolder.StatHandle(file).IsFile)
        {
            return null;
        }

        var hasDirectWriter = DirectWriters?.MayBeWriting(found.Entry) == true;
        if (hasDirectWriter)
        {
            DirectWriters.AwaitSynchronous(file);
        }

        FileDiff.AwaitWriters(file);
        var stat = DiskFolder.StatHandle(file);
        if (known is { IsShared: true })
        {
            (known, copy, isKnown) = (null, null, false);
        }

        if (copy is null && Sharer?.TryShare(folder, path, found.Entry, file) is { } shared)
        {
            _changes++;
            return shared with { FirstPath = "", Hashes = [], IsShared = true };
        }

        if (copy is null)
        {
            Emit(new TreeChange(ChangeKind.Create, path, DiskEntry.FileKind));
        }

        if (stat.Length != (copy?.Length ?? 0))
        {
            Emit(new TreeChange(ChangeKind.Resize, path, Length: stat.Length));
        }

        var isCurrent = found.Entry.IsCurrent(stat);
        var suspects = isKnown && isCurrent ? new BlockSet() : Tracker?.FindChanged(path, file, stat, known);
        if (BypassesCache)
        {
            FileDiff.DropCache(file);
        }

        var diff = new FileDiff(path, file, stat, known, copy?.Hashes ?? [], suspects, Emit)
        {
            ToleratesDamage = ToleratesDamage,
        };
        var hashes = diff.Run(Threads, cancel);
        isCurrent &= found.Entry.IsCurrent(DiskFolder.StatHandle(file));
        _sawChange |= !isCurrent;
        var entry = found.Entry with
        {
            FirstPath = "",
            Length = stat.Length,
            Hashes = hashes,
            IsShared = false,
            Changed = isCurrent ? found.Entry.Changed : 0,
            IsProvisional = hasDirectWriter || found.Entry.IsProvisional,
        };
        Journal?.Add(path, entry);
        return Finish(path, entry, copy, changesBefore);
    }

    /// <summary>
    /// Sets the metadata of a copied file or folder. This must be the last step, because the other changes alter its times, mode
    /// bits and capabilities.
    /// </summary>
    private TreeEntry Finish(string path, TreeEntry entry, TreeEntry? copy, long changesBefore)
    {
        if (_changes != changesBefore || copy?.Metadata != entry.Metadata || copy.Name != entry.Name)
        {
            Emit(new TreeChange(ChangeKind.SetMetadata, path) { Metadata = entry.Metadata });
        }

        return entry;
    }

    /// <summary>Identifies a file. The file type is included because an inode number can be reused during a scan.</summary>
    private readonly record struct FileIdentity(uint Device, ulong Inode, uint Kind, ulong NodeDevice, string Target);
}
