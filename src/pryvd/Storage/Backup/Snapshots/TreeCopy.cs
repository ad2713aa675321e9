using System.Diagnostics;
using System.IO.Hashing;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Pryvd.Model;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// Applies the passes of <see cref="TreeDiff"/> to a folder on the same machine. Files that have been unchanged for a long time are
/// hard-linked, and the others are reflinked if possible, so the time and space needed depend only on recent writes.
/// </summary>
/// <param name="source">The folder that the instance writes to.</param>
/// <param name="copy">An empty private folder, preferably on the same file system.</param>
/// <param name="now">The current time on this machine, for comparison with file timestamps.</param>
/// <param name="readAt">Files with a later ctime count as recently written, regardless of their mtime. Null if unknown.</param>
internal sealed class TreeCopy(string source, string copy, DateTimeOffset now, DateTimeOffset? readAt) : IFileSharer
{
    /// <summary>
    /// Files unchanged for this long are hard-linked. A database writes to its active files more often than this.
    /// </summary>
    private static readonly TimeSpan ColdAge = TimeSpan.FromDays(7);

    /// <summary>A second write within one tick of the file system's clock leaves the times as they are.</summary>
    private static readonly TimeSpan MinColdAge = TimeSpan.FromSeconds(1);

    /// <summary>Disk space for the node's log and state.</summary>
    public const long SpareBytes = 256L << 20;

    /// <summary>Estimated memory use per tracked file.</summary>
    private const int BytesPerEntry = 600;

    private const long NanosPerMilli = 1_000_000;
    private const int MaxLivePasses = 5;

    /// <summary>
    /// Changed files are copied repeatedly until one pass takes less than this. The instance is then frozen for a last pass of
    /// about the same length.
    /// </summary>
    private static readonly TimeSpan TargetPassDuration = TimeSpan.FromMilliseconds(200);

    private readonly long _readAt = readAt?.ToUnixTimeMilliseconds() * NanosPerMilli ?? long.MaxValue;
    private readonly bool _hasReflinks = Reflinks.AreSupported(copy);

    // The hard-linked files as they were after their last link was created, which changes the ctime.
    private readonly Dictionary<(uint Device, ulong Inode), DiskEntry> _linked = [];

    private readonly Dictionary<string, DiskEntry> _omitted = [];

    private TreeEntry _manifest = Manifests.Empty;
    private FlushTimes _flushes = new();
    private TreePatcher _patcher = new(copy);
    private TouchedPaths _touched = new();
    private long _freeBytes;

    /// <summary>
    /// A hash of the path and inode of each file in the previous backup (see <see cref="Identities"/>). A newly copied file must
    /// not match any of them, or restic could skip it as unchanged.
    /// </summary>
    public IReadOnlySet<ulong> SavedIdentities { get; init; } = new HashSet<ulong>();

    /// <summary>False for a copy that outlasts the backup. It would otherwise change with the source.</summary>
    public bool UsesHardLinks { get; init; } = true;

    /// <summary>Whether files are also hard-linked if they have only been unchanged since they were last read.</summary>
    public bool LinksUnchangedFiles { get; init; }

    /// <summary>The disk space that the copy leaves to the instances. By default, that is a tenth of the disk.</summary>
    public long MinFreeBytes { get; init; } = Math.Max(SpareBytes, new DriveInfo(copy).TotalSize / 10);

    /// <summary>Decides whether the copy may lack a file, given its path. It is asked again when the file changes.</summary>
    public Func<string, SafeFileHandle, DiskEntry, bool>? Omits { get; init; }

    /// <summary>The files that the copy lacks, as they were in the last update.</summary>
    public IEnumerable<(string Path, DiskEntry Stat)> Omitted =>
        _manifest.Files().Where(file => _omitted.ContainsKey(file.Path)).Select(file => (file.Path, _omitted[file.Path]));

    /// <summary>Whether an update has modified the copy.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>
    /// Describes the copy, so that a later process can continue with it. A manifest file cannot record reflinks, so they appear
    /// as files without data, and such files are replaced when they change.
    /// </summary>
    public TreeEntry Manifest
    {
        get => Map(_manifest, file => file.IsShared ? file with { Hashes = new ulong[]?[BlockSet.ChunksIn(file.Length)] } : file);
        init => _manifest = Map(value, file => file with { IsShared = Array.TrueForAll(file.Hashes, chunk => chunk is null) });
    }

    private long ColdBefore =>
        LinksUnchangedFiles && readAt is not null
            ? Math.Min(_readAt, (now - MinColdAge).ToUnixTimeMilliseconds() * NanosPerMilli)
            : (now - ColdAge).ToUnixTimeMilliseconds() * NanosPerMilli;

    /// <summary>Brings the copy up to date. The last changes are copied while the instance is frozen.</summary>
    /// <param name="pauseLimits">The time limit of each attempt.</param>
    /// <param name="freeze">Runs an action while writes are blocked. Returns why the freeze ended early, or null.</param>
    /// <returns>Null if the copy is consistent; otherwise the reason why not.</returns>
    public async Task<string?> TakeAsync(
        IEnumerable<TimeSpan> pauseLimits,
        Func<TimeSpan, Func<CancellationToken, Task>, CancellationToken, Task<string?>> freeze,
        CancellationToken cancel
    )
    {
        string? why = null;
        foreach (var limit in pauseLimits)
        {
            var started = 0L;
            for (
                var round = 1;
                round == 1 || (round <= MaxLivePasses && Stopwatch.GetElapsedTime(started) > TargetPassDuration);
                round++
            )
            {
                started = Stopwatch.GetTimestamp();
                Update(isFrozen: false, cancel);
            }

            why = await freeze(limit, stop => Task.Run(() => Update(isFrozen: true, stop), stop), cancel);
            if (why is null)
            {
                break;
            }
        }

        return why;
    }

    /// <param name="isFrozen">
    /// Whether the instance's writes are blocked. If not, the disk is flushed first. Without a flush, further writes to a
    /// memory-mapped file might not update its timestamps and would go unnoticed.
    /// </param>
    /// <param name="cancel">Aborts the update; the next call continues it.</param>
    /// <exception cref="IOException">A file cannot be copied, or there is not enough space.</exception>
    public void Update(bool isFrozen, CancellationToken cancel)
    {
        (_touched, _freeBytes) = (new TouchedPaths(), 0);
        _flushes = isFrozen ? _flushes : new FlushTimes();
        using var patcher = _patcher = new TreePatcher(copy);
        using var root = DiskFolder.Open(source);
        var diff = new TreeDiff(
            Apply,
            (folder, device) => isFrozen ? _flushes.Find(device) : _flushes.Flush(folder, device),
            cancel
        )
        {
            Sharer = this,
            DirectWriters = isFrozen ? null : new DirectWriters(),
            Threads = isFrozen ? Environment.ProcessorCount : TreeDiff.BackgroundThreads,
            // The instances on this node need the rest of the memory.
            MaxEntries = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 / BytesPerEntry,
        };
        try
        {
            _manifest = diff.Run(root, _manifest, _manifest).Manifest;
        }
        catch
        {
            _manifest = _touched.Invalidate(_manifest);
            throw;
        }
    }

    /// <summary>
    /// Returns whether a file that the snapshot hard-links to was modified after the last copy pass. If so, the snapshot is
    /// inconsistent.
    /// </summary>
    public bool HasModifiedLink() => CopiedFiles().Any(file => file.Linked is { } linked && IsModified(file.Stat, linked));

    /// <summary>
    /// Computes a hash of the path and inode of each file in the snapshot. The hashes reveal changed files that restic could
    /// wrongly skip. Restic skips a file whose path, inode, size and mtime are the same as in the previous backup. This can
    /// happen to a changed file, because inode numbers are reused and memory-mapped writes may change neither size nor mtime.
    /// </summary>
    /// <returns>
    /// The hashes, and whether restic could wrongly skip a copied file because its hash is in <see cref="SavedIdentities"/>.
    /// </returns>
    public (IReadOnlySet<ulong> All, bool HasReused) Identities()
    {
        var all = new HashSet<ulong>();
        var hasReused = false;
        foreach (var (path, stat, linked) in CopiedFiles())
        {
            var identity = Identity(path, stat.Inode);
            all.Add(identity);
            hasReused |= linked is null && SavedIdentities.Contains(identity);
        }

        return (all, hasReused);
    }

    public TreeEntry? TryShare(DiskFolder folder, string path, TreeEntry entry, SafeFileHandle file)
    {
        var stat = DiskFolder.StatHandle(file);
        _omitted.Remove(path);
        if (stat.Links == 1 && Omits?.Invoke(path, file, stat) == true)
        {
            Apply(new TreeChange(ChangeKind.Remove, path));
            _omitted[path] = stat;
            return entry.IsCurrent(DiskFolder.StatHandle(file)) ? entry : entry with { Changed = 0 };
        }

        var shared = TryLink(folder, path, entry, stat) ?? TryReflink(path, entry, file);
        if (shared is null)
        {
            RequireSpace(stat.Bytes);
        }

        return shared;
    }

    private static TreeEntry Map(TreeEntry entry, Func<TreeEntry, TreeEntry> mapFile) =>
        entry.HasContent
            ? mapFile(entry)
            : entry with
            {
                Children = Array.ConvertAll(entry.Children, child => Map(child, mapFile)),
            };

    private static ulong Identity(string path, ulong inode) => XxHash3.HashToUInt64(Encoding.Latin1.GetBytes(path), (long)inode);

    /// <summary>
    /// Returns whether a hard-linked file was modified. A changed ctime is ignored if the link count has changed too, because
    /// deleting the source file changes both without modifying the content.
    /// </summary>
    private static bool IsModified(DiskEntry now, DiskEntry stat) =>
        now.Written != stat.Written || (now.Changed != stat.Changed && now.Links == stat.Links);

    private TreeEntry? TryLink(DiskFolder folder, string path, TreeEntry entry, DiskEntry stat)
    {
        var key = (stat.Device, stat.Inode);
        var isUntouched = _linked.TryGetValue(key, out var before) ? before.Changed == stat.Changed : stat.Changed < _readAt;
        if (!UsesHardLinks || stat.Written >= ColdBefore || !isUntouched)
        {
            return null;
        }

        Apply(new TreeChange(ChangeKind.Remove, path));
        var (parent, name) = _patcher.Resolve(path);

        // The source may have been replaced or written just before it was linked.
        if (!folder.TryLink(name, parent, name) || parent.Stat(name) is not { } linked || !linked.IsSameInode(stat))
        {
            return null;
        }

        _linked[key] = linked with { Written = stat.Written };
        return linked.Written != stat.Written
            ? null
            : entry with
            {
                Metadata = FileMetadata.Read(parent, name, linked),
                Length = linked.Length,
                Inode = linked.Inode,
                Changed = linked.Changed,
            };
    }

    private TreeEntry? TryReflink(string path, TreeEntry entry, SafeFileHandle file)
    {
        if (!_hasReflinks)
        {
            return null;
        }

        Apply(new TreeChange(ChangeKind.Create, path, DiskEntry.FileKind));
        var (parent, name) = _patcher.Resolve(path);
        using var target = parent.Write(name, isNew: false);
        if (!Reflinks.TryClone(file, target))
        {
            return null;
        }

        Apply(new TreeChange(ChangeKind.SetMetadata, path) { Metadata = entry.Metadata });
        return entry.IsCurrent(DiskFolder.StatHandle(file)) ? entry : entry with { Changed = 0 };
    }

    private void Apply(TreeChange change)
    {
        HasChanged = true;
        _touched.Add(change);
        if (change.Kind == ChangeKind.Rename && _omitted.Remove(change.Path[..(change.Path.LastIndexOf('/') + 1)] + change.Text))
        {
            return;
        }

        RequireSpace(change.Data.Length);
        _freeBytes -= change.Data.Length;
        _patcher.Apply(change);
        if (change is { Kind: ChangeKind.Create, Offset: DiskEntry.FileKind } && SavedIdentities.Count > 0)
        {
            // restic would skip a file that has its inode of the previous backup. The number of an open file is not reused.
            var (parent, name) = _patcher.Resolve(change.Path);
            using var first = parent.Read(name)!;
            if (SavedIdentities.Contains(Identity(change.Path, DiskFolder.StatHandle(first).Inode)))
            {
                _patcher.Apply(change);
            }
        }
        else if (change.Kind == ChangeKind.Link)
        {
            var stat = StatOf(_patcher, change.Path);
            if (_linked.TryGetValue((stat.Device, stat.Inode), out var linked))
            {
                _linked[(stat.Device, stat.Inode)] = linked with { Changed = stat.Changed, Links = stat.Links };
            }
        }
    }

    private void RequireSpace(long bytes)
    {
        if (bytes <= _freeBytes)
        {
            return;
        }

        _freeBytes = Math.Max(0, new DriveInfo(copy).AvailableFreeSpace - MinFreeBytes);
        if (bytes > _freeBytes)
        {
            throw new IOException(
                "there is not enough space on the disk to copy the recently written files. "
                    + $"Free at least {Quantities.FormatApproximateSize(bytes - _freeBytes)} more"
            );
        }
    }

    /// <summary>Lists every name of each regular file in the copy. Linked is null for a file that has its own inode.</summary>
    private IEnumerable<(string Path, DiskEntry Stat, DiskEntry? Linked)> CopiedFiles()
    {
        using var reader = new TreePatcher(copy);
        foreach (var (path, entry) in FilesIn(_manifest, ""))
        {
            var stat = StatOf(reader, path);
            yield return (path, stat, stat.Inode == entry.Inode ? _linked.GetValueOrDefault((stat.Device, stat.Inode)) : null);
        }
    }

    private static IEnumerable<(string Path, TreeEntry Entry)> FilesIn(TreeEntry folder, string prefix) =>
        folder
            .Children.Where(child => child.IsFolder || child.Kind == DiskEntry.FileKind)
            .SelectMany(child => child.IsFolder ? FilesIn(child, $"{prefix}{child.Name}/") : [(prefix + child.Name, child)]);

    private static DiskEntry StatOf(TreePatcher folders, string path)
    {
        var (parent, name) = folders.Resolve(path);
        return parent.Stat(name) ?? throw new IOException("a file of the snapshot was deleted");
    }
}
