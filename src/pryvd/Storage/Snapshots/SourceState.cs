using Microsoft.Win32.SafeHandles;
using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// Cached information about the last snapshot of a folder, which speeds up the next snapshot. If the cache is missing, the next
/// snapshot only has to read more data.
/// </summary>
/// <param name="ManifestFile">Path of the file list of the last snapshot. Its folder must exist.</param>
/// <param name="References">
/// The folder with the previous file contents, used to detect changes. It holds a Btrfs snapshot or reflink clones of large
/// files, on the same file system as the source. It uses disk space, because overwritten blocks stay allocated.
/// </param>
internal sealed record SourceState(string ManifestFile, string References)
{
    /// <summary>
    /// When less than this fraction of the disk is free, the Btrfs snapshot or file clones that are kept for change detection are
    /// deleted.
    /// </summary>
    private const double MinFreeFraction = 0.1;

    /// <summary>A tenth of a large disk would be more than is needed.</summary>
    private const long MaxReserveBytes = 20L << 30;

    /// <summary>The file of the <see cref="ReadJournal"/>.</summary>
    public string JournalFile => $"{ManifestFile}.journal";

    public string Clones => $"{References}/clones";

    public string PreviousSnapshot => $"{References}/previous";

    public string CurrentSnapshot => $"{References}/current";

    /// <summary>
    /// To detect changes, a Btrfs snapshot or file clones are kept from the last transfer. This file stores the id of the
    /// manifest that describes them. It is absent while they are being modified.
    /// </summary>
    private string OwnerFile => $"{References}/manifest-id";

    /// <summary>
    /// When the Btrfs snapshot or file clones that are used to detect changes were last updated. A date far in the past if they
    /// are invalid.
    /// </summary>
    public DateTime ReferencesUpdatedAt => File.GetLastWriteTimeUtc(OwnerFile);

    public static long ReserveOf(DataDisk disk) => Math.Min((long)(disk.TotalSize * MinFreeFraction), MaxReserveBytes);

    public static bool HasSpaceForReferences(string folder)
    {
        var disk = new DataDisk(folder);
        return disk.AvailableFreeSpace >= ReserveOf(disk);
    }

    /// <summary>
    /// Returns the free space below which a transfer must give up its references. On a disk that is already short of space, a
    /// transfer may use half of what is left, so that the instance can still get a standby or be moved away.
    /// </summary>
    public static long MinFreeBytesDuringTransfer(string folder)
    {
        var disk = new DataDisk(folder);
        return Math.Min(ReserveOf(disk), disk.AvailableFreeSpace / 2);
    }

    /// <summary>
    /// Whether the folder has changed since its last Btrfs snapshot was sent. Null if there is no such snapshot. Only flushed
    /// writes count.
    /// </summary>
    public bool? HasChanged(string folder) =>
        SubvolumeVersion.Read(PreviousSnapshot) is { } previous && SubvolumeVersion.Read(folder) is { } live
            ? !previous.IsCurrentSnapshotOf(live)
            : null;

    /// <summary>Locks the files kept from the last snapshot. Returns null if another process holds the lock.</summary>
    public LockFile? TryLock() => LockFile.TryAcquire($"{ManifestFile}.lock", out _);

    /// <summary>
    /// Call this before modifying the Btrfs snapshot or file clones that are used to detect changes. They count as invalid until
    /// the next save. If they do not match the given manifest, they are deleted.
    /// </summary>
    public void OpenReferences(string? manifestId)
    {
        if (HasReferencesOf(manifestId))
        {
            File.Delete(OwnerFile);
            return;
        }

        DeleteReferences();
    }

    /// <summary>
    /// Saves the file list, and records that it matches the Btrfs snapshot or reflink copies kept for detecting changes.
    /// </summary>
    /// <param name="stored">The manifest in the file, which is not written again if nothing has changed.</param>
    public void Save(TreeEntry manifest, string bootId, StoredManifest? stored)
    {
        File.Delete(JournalFile);
        var id = ReferenceEquals(manifest, stored?.Root)
            ? stored.Id
            : Snapshots.ManifestFile.TrySave(ManifestFile, bootId, manifest);
        if (id is not null && Directory.Exists(References) && HasSpaceForReferences(References))
        {
            File.WriteAllText(OwnerFile, id);
            return;
        }

        DeleteReferences();
    }

    /// <summary>Records that the references still match the source, so that they do not expire.</summary>
    public void RenewReferences()
    {
        if (File.Exists(OwnerFile))
        {
            File.SetLastWriteTimeUtc(OwnerFile, DateTime.UtcNow);
        }
    }

    public bool HasReferencesOf(string? manifestId) => File.Exists(OwnerFile) && File.ReadAllText(OwnerFile) == manifestId;

    /// <summary>Opens the previous content of a file. Returns null if none is kept.</summary>
    public SafeFileHandle? OpenReference(string path)
    {
        if (Directory.Exists(PreviousSnapshot))
        {
            using var previous = DiskFolder.Open(PreviousSnapshot);
            return previous.OpenBelow(path.Split('/'));
        }

        return Libc.Open(new ReflinkTracker(Clones).CloneOf(path), Libc.CloseOnExec) is { IsInvalid: false } clone ? clone : null;
    }

    public void DeleteReferences()
    {
        if (Directory.Exists(References))
        {
            File.Delete(OwnerFile);
            DirectoryTree.Delete(PreviousSnapshot);
            DirectoryTree.Delete(CurrentSnapshot);
            DirectoryTree.Delete(References);
            Subvolumes.StartReclaim(Path.GetDirectoryName(References)!);
        }
    }
}
