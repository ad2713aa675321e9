namespace Pryvd.Snapshots;

/// <param name="Known">The file or folder as recorded by the previous scan, or null.</param>
/// <param name="Entry">
/// The file or folder as it is now. If unchanged, this is the same object as <paramref name="Known"/>. If changed, its block
/// hashes and children are not filled in.
/// </param>
/// <param name="Stat">The file's metadata. Null if the path and everything below it are unchanged and have no hard links.</param>
/// <param name="Children">The folder's entries, if <paramref name="Stat"/> is set.</param>
internal readonly record struct ScannedEntry(TreeEntry? Known, TreeEntry Entry, DiskEntry? Stat, ScannedEntry[]? Children)
{
    public static ScannedEntry Unchanged(TreeEntry known) => new(known, known, null, null);
}

/// <summary>
/// Finds the files and folders that changed since a manifest was created, by comparing inodes and change times. Reads no file
/// contents, and lists only changed folders.
/// </summary>
/// <param name="settledBefore">
/// Returns a cutoff time in nanoseconds. A file's change time (ctime) is trusted only if it is before the cutoff, because any
/// later write is then sure to update it.
/// </param>
internal sealed class TreeScanner(Func<DiskFolder, uint, long> settledBefore, int threads, CancellationToken cancel)
{
    /// <summary>Beyond this nesting depth, only large folders are scanned in parallel. This limits stack usage.</summary>
    private const int MaxParallelDepth = 4;

    private const int LargeFolderEntries = 1_000;
    private const long NanosPerSecond = 1_000_000_000;

    private long _entries;

    /// <summary>Whether any file or folder differed from the manifest, or had a change time that could not be trusted.</summary>
    public bool SawChange { get; private set; }

    /// <summary>Paths that are treated as absent, with a leading slash and one character per byte.</summary>
    public IReadOnlyList<string> Excluded { get; init; } = [];

    /// <summary>The scan fails if the folder has more files than this.</summary>
    public long MaxEntries { get; init; } = long.MaxValue;

    /// <summary>The inodes that may have changed since the manifest was created. If null, every file is examined.</summary>
    public HashSet<ulong>? ChangedInodes { get; init; }

    public ScannedEntry Scan(DiskFolder root, TreeEntry known)
    {
        if (ChangedInodes is not null)
        {
            AddHardLinks(known, ChangedInodes);
        }

        return ScanFolder(root, "", known, depth: 0)!.Value;
    }

    /// <summary>All names of a file with several hard links must be visited, because the first one describes the content.</summary>
    private static void AddHardLinks(TreeEntry folder, HashSet<ulong> inodes)
    {
        foreach (var child in folder.Children)
        {
            if (child.FirstPath.Length > 0)
            {
                inodes.Add(child.Inode);
            }

            AddHardLinks(child, inodes);
        }
    }

    /// <summary>Whether the file system says that neither the entry nor anything below it has changed.</summary>
    private bool IsUntouched(TreeEntry known)
    {
        if (ChangedInodes is null || known.Changed == 0 || ChangedInodes.Contains(known.Inode))
        {
            return false;
        }

        foreach (var child in known.Children)
        {
            if (!IsUntouched(child))
            {
                return false;
            }
        }

        return true;
    }

    private ScannedEntry? ScanFolder(DiskFolder folder, string path, TreeEntry? known, int depth)
    {
        if (depth > Manifests.MaxDepth)
        {
            throw new IOException($"The folders are nested more than {Manifests.MaxDepth} levels deep.");
        }

        var stat = DiskFolder.StatHandle(folder.Handle);
        if (!stat.IsFolder)
        {
            SawChange = true;
            return null;
        }

        var limit = settledBefore(folder, stat.Device);
        var isCurrent = known?.IsCurrent(stat) == true;
        var entry = isCurrent ? known! : Describe(folder, ".", stat, limit) with { Name = Path.GetFileName(path) };
        var knownChildren = known?.Children ?? [];
        var added = isCurrent ? [] : AddedNames(folder, knownChildren);
        added.RemoveAll(name => Excluded.Count > 0 && Excluded.Contains($"{path}/{name}"));
        var found = new ScannedEntry?[knownChildren.Length + added.Count];
        if (Interlocked.Add(ref _entries, found.Length) > MaxEntries)
        {
            throw new IOException(
                $"the folder has more than {MaxEntries} files, and this machine has too little memory to track that many"
            );
        }

        var isParallel = depth < MaxParallelDepth || found.Length > LargeFolderEntries;
        ParallelLoop.Run(found.Length, isParallel ? threads : 1, number =>
        {
            var child = number < knownChildren.Length ? knownChildren[number] : null;

            // In a changed folder, a name may refer to another inode than before.
            found[number] =
                isCurrent && IsUntouched(child!)
                    ? ScannedEntry.Unchanged(child!)
                    : ScanChild(folder, path, child?.Name ?? added[number - knownChildren.Length], child, limit, depth);
        });
        if (isCurrent && Array.TrueForAll(found, child => child is { Stat: null }))
        {
            return ScannedEntry.Unchanged(known!);
        }

        return new ScannedEntry(known, entry, stat, Merge(found, knownChildren.Length));
    }

    private ScannedEntry? ScanChild(DiskFolder folder, string path, string name, TreeEntry? known, long limit, int depth)
    {
        cancel.ThrowIfCancellationRequested();
        if (folder.Stat(name) is not { } stat)
        {
            SawChange = true;
            return null;
        }

        if (stat.IsFolder)
        {
            using var inner = folder.OpenFolder(name);
            if (inner is not null)
            {
                return ScanFolder(inner, $"{path}/{name}", known, depth + 1);
            }

            SawChange = true;
            return null;
        }

        if (known?.IsCurrent(stat) != true)
        {
            return new ScannedEntry(known, Describe(folder, name, stat, limit), stat, null);
        }

        // Report a file with several hard links even if it is unchanged. Its content is listed under the first link found, which
        // may now be a different one.
        return stat.Links > 1 ? new ScannedEntry(known, known, stat, null) : ScannedEntry.Unchanged(known);
    }

    private TreeEntry Describe(DiskFolder folder, string name, DiskEntry stat, long limit)
    {
        SawChange = true;

        // A change time without fractional seconds suggests that the file system stores only whole seconds.
        var latestChange = stat.Changed + (stat.Changed % NanosPerSecond == 0 ? 2 * NanosPerSecond : 0);
        return new TreeEntry(name, stat.Mode & DiskEntry.KindBits, FileMetadata.Read(folder, name, stat))
        {
            Length = stat.IsFile ? stat.Length : (long)stat.NodeDevice,
            Target = stat.IsLink ? folder.ReadLink(name) : "",
            Inode = stat.Inode,
            Changed = latestChange < limit ? stat.Changed : 0,
        };
    }

    private static List<string> AddedNames(DiskFolder folder, TreeEntry[] known)
    {
        // Remove duplicates: listing a folder while it is being modified can return a name twice.
        var names = folder.Names().ToHashSet(StringComparer.Ordinal);
        names.ExceptWith(known.Select(child => child.Name));
        return [.. names.Order(StringComparer.Ordinal)];
    }

    /// <summary>Merges the two sorted sections of the array, and drops the files that were deleted during the scan.</summary>
    private static ScannedEntry[] Merge(ScannedEntry?[] found, int firstLength)
    {
        var merged = new List<ScannedEntry>(found.Length);
        var second = firstLength;
        foreach (var item in found.AsSpan(0, firstLength))
        {
            if (item is { } child)
            {
                AddSecondUpTo(child.Entry.Name);
                merged.Add(child);
            }
        }

        AddSecondUpTo(null);
        return [.. merged];

        void AddSecondUpTo(string? name)
        {
            for (; second < found.Length; second++)
            {
                if (found[second] is not { } next)
                {
                    continue;
                }

                if (name is not null && string.CompareOrdinal(next.Entry.Name, name) > 0)
                {
                    return;
                }

                merged.Add(next);
            }
        }
    }
}
