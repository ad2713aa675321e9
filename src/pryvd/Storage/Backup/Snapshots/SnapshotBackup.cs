using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// Creates a point-in-time backup of a running instance. First, the files are copied to a local snapshot folder while the
/// instance runs. Then the instance is frozen, and the remaining changes are copied. Finally, the instance resumes and the
/// snapshot folder is backed up.
/// </summary>
/// <param name="home">The instance's data folder.</param>
/// <param name="freeze">Runs an action while writes are blocked. Returns why the freeze ended early, or null.</param>
internal sealed class SnapshotBackup(
    BackupWriter writer,
    BackupTaskSpec task,
    string home,
    Func<Func<CancellationToken, Task>, CancellationToken, Task<string?>> freeze
)
{
    private const int MaxAttempts = 3;

    /// <returns>A summary of the backup, or the reason why no snapshot could be taken and nothing was stored.</returns>
    /// <exception cref="ResticException">The repository did not accept the backup.</exception>
    public async Task<(string? Saved, string Why)> RunAsync(CancellationToken cancel)
    {
        // During a long upload, the snapshot keeps every block that the instance overwrites or deletes.
        using var freeSpace = new FreeSpaceGuard(home, SourceState.MinFreeBytesDuringTransfer(home), cancel);
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            try
            {
                if ((await TrySubvolumeAsync(freeSpace.Token) ?? await TryOnceAsync(freeSpace.Token)) is { } outcome)
                {
                    return outcome;
                }
            }
            catch (OperationCanceledException) when (freeSpace.AbortReason is not null)
            {
                Subvolumes.StartReclaim(home);
                return (null, "the disk ran short of space, so the snapshot was deleted");
            }
            catch (IOException failure)
            {
                return (null, failure.Message);
            }
        }

        return (null, "files that were expected to stay unchanged were modified during the backup");
    }

    /// <summary>Backs up from a Btrfs snapshot, which is created instantly and needs no extra space.</summary>
    /// <returns>Null if no Btrfs snapshot is available.</returns>
    private async Task<(string? Saved, string Why)?> TrySubvolumeAsync(CancellationToken cancel)
    {
        if (!Subvolumes.CanSnapshot(home))
        {
            return null;
        }

        var (copy, isTaken) = ($"{task.Beside}/home", false);
        try
        {
            CreateFolder();
            DurableFile.FlushAll(home);
            var why = await freeze(stop => Task.Run(() => isTaken = Subvolumes.TrySnapshot(home, copy), stop), cancel);
            if (why is not null || !isTaken)
            {
                return null;
            }

            // Delete the record of the last backup, which only snapshots made by copying need. A Btrfs snapshot preserves inodes
            // and ctimes, so restic detects changed files by itself.
            if (File.Exists(task.Before))
            {
                DurableFile.Delete(task.Before);
            }

            var tagged = task with { Tags = [.. task.Tags, StoredBackup.PointInTimeTag] };
            return ((await writer.RunAsync(tagged, copy, parentId: null, cancel)).Summary, "");
        }
        finally
        {
            DirectoryTree.Delete(copy);
            DirectoryTree.Delete(task.Beside);
        }
    }

    private void CreateFolder()
    {
        DirectoryTree.Delete(task.Beside);
        Directory.CreateDirectory(task.Beside, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    /// <summary>Makes one attempt to create and back up a snapshot.</summary>
    /// <returns>Null if the instance modified a file that was hard-linked into the snapshot. The next attempt copies the file
    /// instead.</returns>
    private async Task<(string? Saved, string Why)?> TryOnceAsync(CancellationToken cancel)
    {
        var copy = $"{task.Beside}/home";
        SavedResult? saved = null;
        IReadOnlySet<ulong> files;
        try
        {
            CreateFolder();
            Directory.CreateDirectory(copy);
            var before = LastBackupRecord.Read(task.Before);
            var tree = new TreeCopy(home, copy, DateTimeOffset.UtcNow, before?.Ended)
            {
                SavedIdentities = before?.Files ?? new HashSet<ulong>(),
            };
            if (await tree.TakeAsync(freeze, cancel) is { } why)
            {
                return (null, why);
            }

            (files, var hasReusedIdentity) = tree.Identities();
            var parent = hasReusedIdentity ? null : before?.Copy;
            saved = await writer.RunAsync(task with { Tags = [.. task.Tags, StoredBackup.PointInTimeTag] }, copy, parent, cancel);
            if (tree.HasModifiedLink())
            {
                await writer.ForgetAsync(saved.Copy, cancel);
                return null;
            }
        }
        finally
        {
            DirectoryTree.Delete(task.Beside);
        }

        try
        {
            new LastBackupRecord(saved.Copy, DateTimeOffset.UtcNow, files).Write(task.Before);
        }
        catch (IOException)
        {
            // The record of this backup could not be saved. Ignore the error, because the backup itself succeeded. Without the
            // record, the next backup merely reads more files.
        }

        return (saved.Summary, "");
    }
}
