using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>A folder that receives snapshots, with a list of its files. Only this process writes to the folder.</summary>
internal sealed class TreeReplica : IDisposable
{
    /// <summary>20 ms, which is longer than the resolution of the kernel's file timestamps.</summary>
    private const long ClockTickNanos = 20_000_000;

    /// <summary>Examining this many files takes about as long as the flush that Btrfs needs before it can list its changes.</summary>
    private const int MaxEntriesToScan = 500;

    private readonly string? _manifestFile;
    private readonly string _bootId;
    private readonly TreePatcher _patcher;
    private readonly IReadOnlyList<string> _excluded;

    /// <inheritdoc cref="StoredManifest.Version"/>
    private (Guid Subvolume, long Generation)? _version;

    /// <summary>Opens a destination folder, and reads the files that have changed since its manifest was saved.</summary>
    /// <param name="folder">An existing folder without mounts in it.</param>
    /// <param name="manifestFile">The file in which the manifest is saved, or null to not save it.</param>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    public TreeReplica(string folder, string? manifestFile, string bootId, params IReadOnlyList<string> excluded)
    {
        _excluded = excluded;
        (Folder, _manifestFile, _bootId, _patcher) = (folder, manifestFile, bootId, new TreePatcher(folder));
        var stored = manifestFile is null ? null : ManifestFile.Load(manifestFile, bootId);
        (Manifest, _version) = (stored?.Root ?? Manifests.Empty, stored?.Version);

        // Do not trust change times from the last clock tick. A file modified twice within one tick keeps the same change time.
        WasReread = !Scan(FlushTimes.NowNanos() - ClockTickNanos, bypassesCache: true).IsQuiet;
    }

    public string Folder { get; }

    /// <summary>Whether the saved manifest was missing or out of date when the folder was opened.</summary>
    public bool WasReread { get; }

    /// <summary>Describes the folder's content as of the last scan.</summary>
    public TreeEntry Manifest { get; private set; }

    /// <inheritdoc cref="TreePatcher.Apply"/>
    public void Apply(TreeChange change) => _patcher.Apply(change);

    /// <summary>Updates this folder to match another local folder. Only the blocks that differ are read.</summary>
    public void CatchUp(TreeReplica newer)
    {
        // A fresh Btrfs snapshot of the other folder is equal to it, and the pass would examine every file.
        if (Manifests.Digest(Manifest, ManifestDetail.Portable) == Manifests.Digest(newer.Manifest, ManifestDetail.Portable))
        {
            return;
        }

        using var root = DiskFolder.Open(newer.Folder);
        var diff = new TreeDiff(Apply, (_, _) => 0, CancellationToken.None) { ToleratesDamage = true };
        _ = diff.Run(root, newer.Manifest, Manifest);
    }

    /// <summary>
    /// Scans the folder, then updates and saves its manifest. Blocks that were just written are read back from the file system.
    /// </summary>
    public void Scan() => Scan(FlushTimes.NowNanos(), bypassesCache: false);

    /// <summary>Deletes the saved manifest, so that all files are read again.</summary>
    public void Distrust()
    {
        if (_manifestFile is not null)
        {
            File.Delete(_manifestFile);
        }
    }

    public void Dispose() => _patcher.Dispose();

    private PassResult Scan(long settledBefore, bool bypassesCache)
    {
        _patcher.Dispose();
        using var root = DiskFolder.Open(Folder);
        var version = Manifests.HasMoreThan(Manifest, MaxEntriesToScan) ? SubvolumeVersion.ReadFlushed(Folder) : null;
        var diff = new TreeDiff(_ => { }, (_, _) => settledBefore, CancellationToken.None)
        {
            ChangedInodes = FindChangedInodes(root, version),
            Tracker = _patcher,
            ToleratesDamage = true,
            BypassesCache = bypassesCache,
            Excluded = _excluded,
        };
        var result = diff.Run(root, Manifest, Manifest);
        (Manifest, _version) = (result.Manifest, version is null ? null : (version.Id, version.Changed));
        if (!result.IsQuiet && _manifestFile is not null)
        {
            _ = ManifestFile.TrySave(_manifestFile, _bootId, Manifest, _version);
        }

        return result;
    }

    /// <summary>The manifest may describe this subvolume, or the one of which it is a later snapshot.</summary>
    private HashSet<ulong>? FindChangedInodes(DiskFolder root, SubvolumeVersion? current) =>
        _version is var (subvolume, generation)
        && current is not null
        && (subvolume == current.Id || (subvolume == current.Origin && generation <= current.Created))
            ? BtrfsChanges.FindAfter(root.Handle, generation)
            : null;
}
