using System.Diagnostics;
using Pryvd.Hosting;
using Pryvd.Snapshots;

namespace Pryvd.Backup.Snapshots;

/// <summary>
/// Creates a point-in-time backup of a running instance. First, the files are copied to a local snapshot folder while the
/// instance runs. Then the instance is frozen, and the remaining changes are copied. Finally, the instance resumes and the
/// snapshot folder is backed up.
/// </summary>
/// <param name="home">The instance's data folder.</param>
internal sealed class SnapshotBackup(BackupWriter writer, BackupTaskSpec task, string home, IBackupHooks hooks)
{
    private const int MaxAttempts = 4;
    private const long MaxSpareBytes = 2L << 30;

    /// <summary>The duration of the last pause, if it followed one that was too short.</summary>
    private TimeSpan? _longPause;

    /// <returns>A summary of the backup, or the reason why no snapshot could be taken and nothing was stored.</returns>
    /// <exception cref="ResticException">The repository did not accept the backup.</exception>
    public async Task<(string? Saved, string Why)> RunAsync(CancellationToken cancel)
    {
        for (var attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            try
            {
                if ((await TrySubvolumeAsync(cancel) ?? await TryOnceAsync(isFirst: attempt == 1, cancel)) is { } outcome)
                {
                    return outcome;
                }
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                Subvolumes.StartReclaim(home);
                return (null, "the disk ran short of space, so the snapshot was deleted. Free space on that disk");
            }
            catch (IOException failure)
            {
                return (null, failure.Message);
            }
        }

        return (null, "files that were expected to stay unchanged were modified during the backup");
    }

    /// <summary>
    /// Returns the space that a copy leaves free. It may use the reserve that other copies leave alone, because it lasts only for
    /// the backup, and is deleted as soon as the instances need the space.
    /// </summary>
    private static long MinFreeBytes(DataDisk disk)
    {
        var spare = Math.Clamp(disk.TotalSize / 100, TreeCopy.SpareBytes, MaxSpareBytes);
        return Math.Clamp(disk.AvailableFreeSpace / 2, FreeSpaceGuard.MinFreeBytes, spare);
    }

    /// <summary>Backs up from a Btrfs snapshot, which is created instantly and needs no extra space.</summary>
    /// <returns>Null if no Btrfs snapshot is available.</returns>
    private async Task<(string? Saved, string Why)?> TrySubvolumeAsync(CancellationToken cancel)
    {
        if (!Subvolumes.CanSnapshot(home))
        {
            return null;
        }

        // During a long upload, the snapshot keeps every block that the instance overwrites or deletes.
        using var freeSpace = new FreeSpaceGuard(home, SourceState.MinFreeBytesDuringTransfer(home), cancel);
        var copy = $"{task.Beside}/home";
        try
        {
            if (!await TakeSubvolumeAsync(copy, freeSpace.Token))
            {
                return null;
            }

            // Delete the record of the last backup, which only snapshots made by copying need. A Btrfs snapshot preserves inodes
            // and ctimes, so restic detects changed files by itself.
            if (File.Exists(task.Before))
            {
                DurableFile.Delete(task.Before);
            }

            return ((await writer.RunAsync(task, copy, parentId: null, freeSpace.Token)).Summary, "");
        }
        finally
        {
            DirectoryTree.Delete(copy);
            DirectoryTree.Delete(task.Beside);
        }
    }

    private async Task<bool> TakeSubvolumeAsync(string copy, CancellationToken cancel)
    {
        foreach (var limit in hooks.PauseLimits)
        {
            DirectoryTree.Delete(copy);
            CreateFolder();
            DurableFile.FlushAll(home);
            var isTaken = false;
            var why = await hooks.FreezeAsync(
                limit,
                stop => Task.Run(() => isTaken = Subvolumes.TrySnapshot(home, copy), stop),
                cancel
            );
            if (why is null)
            {
                return isTaken;
            }
        }

        return false;
    }

    private void CreateFolder()
    {
        DirectoryTree.Delete(task.Beside);
        Directory.CreateDirectory(task.Beside, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
    }

    /// <summary>Makes one attempt to create and back up a snapshot.</summary>
    /// <returns>Null if the instance modified a file that was hard-linked into the snapshot. The next attempt copies the file
    /// instead.</returns>
    private async Task<(string? Saved, string Why)?> TryOnceAsync(bool isFirst, CancellationToken cancel)
    {
        var disk = new DataDisk(home);
        var minFreeBytes = MinFreeBytes(disk);
        using var freeSpace = new FreeSpaceGuard(home, Math.Min(minFreeBytes, disk.AvailableFreeSpace) / 2, cancel);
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
                MinFreeBytes = minFreeBytes,
                LinksUnchangedFiles = isFirst,
            };
            if (await tree.TakeAsync(hooks.PauseLimits, FreezeAsync, freeSpace.Token) is { } why)
            {
                return (null, why);
            }

            (files, var hasReusedIdentity) = tree.Identities();
            var parent = hasReusedIdentity ? null : before?.Copy;
            saved = await writer.TryRunAsync(task, copy, parent, tree.HasModifiedLink, freeSpace.Token);
            if (saved is null)
            {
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

        var pause = _longPause is { } took ? $", after a long pause of {took.TotalSeconds:0.#} s" : "";
        return (saved.Summary + pause, "");
    }

    private async Task<string?> FreezeAsync(TimeSpan limit, Func<CancellationToken, Task> work, CancellationToken cancel)
    {
        var started = Stopwatch.GetTimestamp();
        var why = await hooks.FreezeAsync(limit, work, cancel);
        _longPause = limit > hooks.PauseLimits[0] ? Stopwatch.GetElapsedTime(started) : null;
        return why;
    }
}
