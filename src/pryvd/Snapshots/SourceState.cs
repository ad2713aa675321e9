using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Cached information about the last snapshot of a folder, which speeds up the next snapshot. If the cache is missing, the next
/// snapshot only has to read more data.
/// </summary>
/// <param name="ManifestFile">The manifest of the last snapshot. Its folder must exist.</param>
/// <param name="References">
/// The folder that stores the previous file contents, against which changes are detected. It holds either the last Btrfs snapshot
/// or reflink clones of large files, and is on the same file system as the source. Its content uses disk space, because
/// overwritten blocks stay allocated.
/// </param>
internal sealed record SourceState(string ManifestFile, string References)
{
    /// <summary>
    /// When less than this fraction of the disk is free, the Btrfs snapshot or file clones that are kept for change detection are
    /// deleted.
    /// </summary>
    private const double MinFreeFraction = 0.1;

    /// <summary>The file of the <see cref="ReadJournal"/>.</summary>
    public string JournalFile => $"{ManifestFile}.journal";

    public string Clones => $"{References}/clones";

    public string PreviousSnapshot => $"{References}/previous";

    public string CurrentSnapshot => $"{References}/current";

    /// <summary>
    /// Path of a file that stores a manifest id. That manifest describes the Btrfs snapshot or file clones that are kept for
    /// change detection. The file is absent while the snapshot or clones are being modified.
    /// </summary>
    private string OwnerFile => $"{References}/manifest-id";

    /// <summary>
    /// When the Btrfs snapshot or file clones that are kept for change detection were last updated. If they are invalid, the
    /// result is a date far in the past.
    /// </summary>
    public DateTime ReferencesUpdatedAt => File.GetLastWriteTimeUtc(OwnerFile);

    public static bool HasSpaceForReferences(string folder)
    {
        var disk = new DriveInfo(folder);
        return disk.AvailableFreeSpace >= disk.TotalSize * MinFreeFraction;
    }

    /// <summary>Locks the cached snapshot state. Returns null if another process holds the lock.</summary>
    public LockFile? TryLock() => LockFile.TryAcquire($"{ManifestFile}.lock", out _);

    /// <summary>
    /// Prepares to modify the Btrfs snapshot or file clones that are kept for change detection, and marks them as invalid until
    /// the next save. Deletes them if they do not match the given manifest.
    /// </summary>
    public void OpenReferences(string? manifestId)
    {
        if (File.Exists(OwnerFile) && File.ReadAllText(OwnerFile) == manifestId)
        {
            File.Delete(OwnerFile);
            return;
        }

        DeleteReferences();
    }

    /// <summary>
    /// Saves the manifest. Also records that the manifest describes the Btrfs snapshot or file clones that are kept for change
    /// detection.
    /// </summary>
    public void Save(TreeEntry manifest, string bootId)
    {
        File.Delete(JournalFile);
        var id = Manifests.TrySave(ManifestFile, bootId, manifest);
        if (id is not null && Directory.Exists(References) && HasSpaceForReferences(References))
        {
            File.WriteAllText(OwnerFile, id);
            return;
        }

        DeleteReferences();
    }

    public void DeleteReferences()
    {
        if (Directory.Exists(References))
        {
            File.Delete(OwnerFile);
            DirectoryTree.Delete(PreviousSnapshot);
            DirectoryTree.Delete(CurrentSnapshot);
            DirectoryTree.Delete(References);
        }
    }
}
