using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Cached state from the last snapshot of a folder. If the cache is missing, the next snapshot just reads more data.
/// </summary>
/// <param name="ManifestFile">The manifest of the last snapshot. Its folder must exist.</param>
/// <param name="References">
/// The folder for the data that changed files are compared with: the last Btrfs snapshot, or reflink clones of large files. The
/// folder is on the same file system as the source. Its content uses disk space, because overwritten blocks stay allocated.
/// </param>
internal sealed record SourceState(string ManifestFile, string References)
{
    /// <summary>
    /// The reference data (Btrfs snapshot or file clones) is deleted when less than this fraction of the disk is free.
    /// </summary>
    private const double MinFreeFraction = 0.1;

    /// <summary>The file of the <see cref="ReadJournal"/>.</summary>
    public string JournalFile => $"{ManifestFile}.journal";

    public string Clones => $"{References}/clones";

    public string PreviousSnapshot => $"{References}/previous";

    public string CurrentSnapshot => $"{References}/current";

    /// <summary>
    /// Path of the file that records which manifest the reference data (Btrfs snapshot or file clones) matches. The file is
    /// absent while that data is being modified.
    /// </summary>
    private string OwnerFile => $"{References}/manifest-id";

    /// <summary>
    /// When the reference data (Btrfs snapshot or file clones) was last updated. If that data is invalid, the result is a date
    /// far in the past.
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
    /// Marks the reference data (Btrfs snapshot or file clones) as being modified. Deletes that data if it does not match the
    /// given manifest.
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

    /// <summary>Saves the manifest and records that the reference data (Btrfs snapshot or file clones) matches it.</summary>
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
