using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// Makes a frequent backup from a copy that is kept until the next one. Restic stores the device, inode and change time of every
/// file, so from a new snapshot or a new copy it would send the listings of all folders again.
/// </summary>
/// <param name="hooks">Null if nothing writes to the source.</param>
internal sealed class CachedBackup(BackupWriter writer, BackupTaskSpec task, string source, IBackupHooks? hooks)
{
    /// <summary>After a reboot the copy is new, and restic must be able to read all of it between two backups.</summary>
    private const long MaxBytes = 10L << 30;

    /// <summary>Without reflinks, the copy takes at most this fraction of the free space.</summary>
    private const double MaxShareOfFreeSpace = 0.1;

    private long _dataTimeMs = task.DataTimeMs;

    /// <summary>Why no copy could be kept, after <see cref="TryRunAsync"/> has returned null.</summary>
    public string Obstacle { get; private set; } = "";

    /// <returns>Whether a backup was needed and saved. Null if no copy can be kept, so that the caller must make the backup.</returns>
    /// <exception cref="ResticException">The repository did not accept the backup.</exception>
    public async Task<bool?> TryRunAsync(CancellationToken cancel)
    {
        if (task is not { CacheManifest: { } manifest, CacheFolder: { } folder })
        {
            return null;
        }

        var cache = new SourceState(manifest, folder);
        if (await TryUpdateAsync(cache, cancel) is not { } tree)
        {
            cache.DeleteReferences();
            return null;
        }

        using var freeSpace = new FreeSpaceGuard(folder, SourceState.MinFreeBytesDuringTransfer(folder), cancel);
        try
        {
            if (task.SkipsUnchanged && !tree.HasChanged)
            {
                return false;
            }

            await writer.WaitAsync(freeSpace.Token);
            var tagged = task with
            {
                Tags = [.. task.Tags, StoredBackup.PointInTimeTag],
                ParentFile = $"{task.ParentFile}cache",
                DataTimeMs = _dataTimeMs,
            };
            await writer.RunAsync(tagged, cache.Clones, parentId: null, freeSpace.Token);
            return true;
        }
        catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
        {
            throw new IOException("the disk ran short of space, so the copy of the files was deleted");
        }
        finally
        {
            cache.Save(tree.Manifest, ProcessTable.BootId, stored: null);
        }
    }

    private async Task<TreeCopy?> TryUpdateAsync(SourceState cache, CancellationToken cancel)
    {
        var stored = ManifestFile.Load(cache.ManifestFile, ProcessTable.BootId);
        var known = cache.HasReferencesOf(stored?.Id) ? stored!.Root : Manifests.Empty;
        cache.OpenReferences(stored?.Id);
        try
        {
            Directory.CreateDirectory(
                cache.References,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );
            Directory.CreateDirectory(cache.Clones);
            if (FindShortage(cache.References, hasCopy: known.Children.Length > 0) is { } shortage)
            {
                Obstacle = shortage;
                return null;
            }

            var usesSnapshot = hooks is not null && await TrySnapshotAsync(cache.CurrentSnapshot, cancel);
            var tree = new TreeCopy(
                usesSnapshot ? cache.CurrentSnapshot : source,
                cache.Clones,
                DateTimeOffset.UtcNow,
                readAt: null
            )
            {
                UsesHardLinks = false,
                Manifest = known,
            };
            if (hooks is not null && !usesSnapshot)
            {
                Obstacle =
                    $"its latest writes could not be copied within a pause of {hooks.PauseLimits[^1].TotalMilliseconds:0} ms";
                return await tree.TakeAsync(hooks.PauseLimits, FreezeAsync, cancel) is null ? tree : null;
            }

            tree.Update(isFrozen: false, cancel);
            return tree;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            // The ordinary backup needs less space and memory, and reports a file that cannot be read.
            Obstacle = failure.Message.TrimEnd('.');
            return null;
        }
        finally
        {
            DirectoryTree.Delete(cache.CurrentSnapshot);
        }
    }

    private async Task<bool> TrySnapshotAsync(string snapshot, CancellationToken cancel)
    {
        if (!Subvolumes.CanSnapshot(source))
        {
            return false;
        }

        DurableFile.FlushAll(source);
        var isTaken = false;
        var why = await FreezeAsync(
            hooks!.PauseLimits[0],
            stop => Task.Run(() => isTaken = Subvolumes.TrySnapshot(source, snapshot), stop),
            cancel
        );
        return why is null && isTaken;
    }

    /// <summary>The backup gets the time of the freeze, because it may still have to wait for the repository.</summary>
    private Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        _dataTimeMs = writer.Now().ToUnixTimeMilliseconds();
        return hooks!.FreezeAsync(limit, work, cancel);
    }

    private string? FindShortage(string folder, bool hasCopy)
    {
        var bytes = DirectoryTree.Size(source);
        var size = Quantities.FormatApproximateSize(bytes);
        if (bytes > MaxBytes)
        {
            return $"its {size} of data exceed {Quantities.FormatApproximateSize(MaxBytes)}";
        }

        var free = new DataDisk(folder).AvailableFreeSpace + (hasCopy ? bytes : 0);
        var fits =
            SourceState.HasSpaceForReferences(folder) && (Reflinks.AreSupported(folder) || bytes <= free * MaxShareOfFreeSpace);
        return fits ? null : $"its disk has too little free space to keep a copy of its {size} of data";
    }
}
