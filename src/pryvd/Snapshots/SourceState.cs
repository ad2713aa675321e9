using Pryvd.Hosting;

namespace Pryvd.Snapshots;

/// <summary>
/// What a node remembers about the last snapshot of a folder. All of it is a cache: without it, the next snapshot reads more.
/// </summary>
/// <param name="ManifestFile">The manifest of the last snapshot. Its folder must exist.</param>
/// <param name="References">A folder on the file system of the data, for the last Btrfs snapshot or the clones of large files.
/// These hold on to the blocks that have been overwritten since.</param>
internal sealed record SourceState(string ManifestFile, string References)
{
    /// <summary>References are given up when less than this part of the disk is free.</summary>
    private const double MinFreeFraction = 0.1;

    /// <summary>The file of the <see cref="ReadJournal"/>.</summary>
    public string JournalFile => $"{ManifestFile}.journal";

    public string Clones => $"{References}/clones";

    public string PreviousSnapshot => $"{References}/previous";

    public string CurrentSnapshot => $"{References}/current";

    /// <summary>Names the manifest that the references belong to. The file is missing while they are being changed.</summary>
    private string OwnerFile => $"{References}/manifest-id";

    /// <summary>When the references were last updated, or a time long ago if they are not valid.</summary>
    public DateTime ReferencesUpdatedAt => File.GetLastWriteTimeUtc(OwnerFile);

    public static bool HasSpaceForReferences(string folder)
    {
        var disk = new DriveInfo(folder);
        return disk.AvailableFreeSpace >= disk.TotalSize * MinFreeFraction;
    }

    /// <summary>Returns null if another process is using this state.</summary>
    public LockFile? TryLock() => LockFile.TryAcquire($"{ManifestFile}.lock", out _);

    /// <summary>Marks the references as being changed. They are deleted unless they belong to the given manifest.</summary>
    public void OpenReferences(string? manifestId)
    {
        if (File.Exists(OwnerFile) && File.ReadAllText(OwnerFile) == manifestId)
        {
            File.Delete(OwnerFile);
            return;
        }

        DeleteReferences();
    }

    /// <summary>Saves the manifest, and records that the references belong to it.</summary>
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
