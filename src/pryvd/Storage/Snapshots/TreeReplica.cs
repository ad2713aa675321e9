namespace Pryvd.Snapshots;

/// <summary>A folder that receives snapshots, with a list of its files. Only this process writes to the folder.</summary>
internal sealed class TreeReplica : IDisposable
{
    /// <summary>20 ms, which is longer than the resolution of the kernel's file timestamps.</summary>
    private const long ClockTickNanos = 20_000_000;

    private readonly string? _manifestFile;
    private readonly string _bootId;
    private readonly TreePatcher _patcher;

    /// <summary>Opens a destination folder, and reads the files that have changed since its manifest was saved.</summary>
    /// <param name="folder">An existing folder without mounts in it.</param>
    /// <param name="manifestFile">The file in which the manifest is saved, or null to not save it.</param>
    /// <exception cref="IOException">The folder cannot be read.</exception>
    public TreeReplica(string folder, string? manifestFile, string bootId)
    {
        (Folder, _manifestFile, _bootId, _patcher) = (folder, manifestFile, bootId, new TreePatcher(folder));
        Manifest = (manifestFile is null ? null : Manifests.Load(manifestFile, bootId))?.Root ?? Manifests.Empty;

        // Do not trust change times from the last clock tick. A file modified twice within one tick keeps the same change time.
        Scan(FlushTimes.NowNanos() - ClockTickNanos);
    }

    public string Folder { get; }

    /// <summary>Describes the folder's content as of the last scan.</summary>
    public TreeEntry Manifest { get; private set; }

    /// <inheritdoc cref="TreePatcher.Apply"/>
    public void Apply(TreeChange change) => _patcher.Apply(change);

    /// <summary>Updates this folder to match another local folder. Only the blocks that differ are read.</summary>
    public void CatchUp(TreeReplica newer)
    {
        using var root = DiskFolder.Open(newer.Folder);
        _ = new TreeDiff(Apply, (_, _) => 0, CancellationToken.None).Run(root, newer.Manifest, Manifest);
    }

    /// <summary>
    /// Scans the folder, then updates and saves its manifest. Blocks that were just written are read back from the file system.
    /// </summary>
    public void Scan() => Scan(FlushTimes.NowNanos());

    /// <summary>Deletes the saved manifest, so that all files are read again.</summary>
    public void Distrust()
    {
        if (_manifestFile is not null)
        {
            File.Delete(_manifestFile);
        }
    }

    public void Dispose() => _patcher.Dispose();

    private void Scan(long settledBefore)
    {
        _patcher.Dispose();
        using var root = DiskFolder.Open(Folder);
        var diff = new TreeDiff(_ => { }, (_, _) => settledBefore, CancellationToken.None) { Tracker = _patcher };
        var result = diff.Run(root, Manifest, Manifest);
        Manifest = result.Manifest;
        if (!result.IsQuiet && _manifestFile is not null)
        {
            _ = Manifests.TrySave(_manifestFile, _bootId, Manifest);
        }
    }
}
