using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Storage;

internal enum StorageAction
{
    /// <summary>Mounts the storage, and completes or undoes an interrupted <see cref="Switch"/>.</summary>
    Mount,

    /// <summary>Copies the component's folder to new storage while it is in use.</summary>
    Copy,

    /// <summary>Copies the last changes, and mounts the new storage in place of the folder.</summary>
    Switch,
    Resize,

    /// <summary>Deletes storage that is empty or was never put to use.</summary>
    Remove,
}

/// <summary>
/// The process that changes the <see cref="SnapshotStorage"/> of one component. The guard starts it, because the daemon may not
/// mount anything. It may be killed at any point; see DESIGN.md.
/// </summary>
internal sealed class StorageProcess(AgentPaths paths, SnapshotStorage storage)
{
    /// <summary>The hidden subcommand.</summary>
    public const string Verb = "storage-work";

    /// <summary>The exit code if a process uses the folder. Nothing was changed.</summary>
    public const int InUse = 3;

    private const int MaxLivePasses = 4;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan UserTimeout = TimeSpan.FromMilliseconds(300);

    private string NewImage => $"{storage.Files}/new-image";

    private string NewMount => $"{storage.Files}/new";

    /// <summary>Whether the folder has any data. The snapshots that only serve to detect changes do not count.</summary>
    public static bool HasData(SnapshotStorage storage) =>
        Directory.Exists(storage.Folder)
        && Directory
            .EnumerateFileSystemEntries(storage.Folder)
            .Any(entry => Path.GetFileName(entry) != AgentPaths.SnapshotReferencesName);

    /// <param name="arguments">The action, the daemon's data folder, the component, and a size in bytes.</param>
    /// <param name="errors">Receives the reason for a failure.</param>
    public static int Run(string[] arguments, TextWriter errors)
    {
        if (arguments is not [var name, var data, var component, var size] || !Enum.TryParse<StorageAction>(name, out var action))
        {
            errors.WriteLine($"The daemon starts 'pryvd {Verb}'; it is not meant to be run by hand.");
            return 2;
        }

        try
        {
            var paths = new AgentPaths(data);
            var process = new StorageProcess(paths, new SnapshotStorage(paths.HomesOf(component)));
            if (process.Run(action, long.Parse(size, CultureInfo.InvariantCulture)) is not { } user)
            {
                return 0;
            }

            errors.WriteLine($"process {user} is using the data");
            return InUse;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // File names may contain the names of users, and the message is stored on all nodes.
            errors.WriteLine(failure is Snapshots.DiskException disk ? disk.AnonymousMessage : failure.Message);
            return 1;
        }
    }

    /// <returns>A process that has prevented the action, or null.</returns>
    private string? Run(StorageAction action, long bytes)
    {
        DurableFile.CreateFolder(storage.Homes);
        DurableFile.CreateFolder(Path.GetDirectoryName(storage.Files)!);
        DurableFile.CreateFolder(storage.Files);
        using var fileLock = LockFile.TryAcquire($"{storage.Files}/lock", out _)
            ?? throw new IOException("another process is changing the snapshot storage");
        Mount();
        switch (action)
        {
            case StorageAction.Copy when !storage.Exists:
                CopyLive();
                break;
            case StorageAction.Switch when !storage.Exists:
                return FindUser(storage.Folder) ?? Switch();
            case StorageAction.Resize:
                new BtrfsImage(storage.Image).Resize(storage.Folder, bytes);
                break;
            case StorageAction.Remove:
                Remove();
                break;
        }

        return null;
    }

    private void Mount()
    {
        if (!storage.Exists)
        {
            if (Directory.Exists(storage.Previous))
            {
                SetAsideForeignFiles();
                CopyStore.Delete(storage.Folder);
                CopyStore.Rename(storage.Previous, storage.Folder);
            }

            return;
        }

        if (!storage.IsMounted)
        {
            SetAsideForeignFiles();
            DurableFile.CreateFolder(storage.Folder);
            if (Subvolumes.IsSubvolume(NewMount))
            {
                BtrfsImage.Bind(NewMount, storage.Folder);
            }
            else
            {
                new BtrfsImage(storage.Image).Mount(storage.Folder);
            }
        }

        UnmountNew();
    }

    /// <summary>Files that were put into the folder while the data was elsewhere become an orphan, which is never deleted.</summary>
    private void SetAsideForeignFiles()
    {
        if (HasData(storage))
        {
            CopyStore.RenameToFree(storage.Folder, $"{storage.Folder}~unmounted-");
        }
    }

    private void CopyLive()
    {
        using var copy = OpenCopy();
        for (var pass = 1; pass <= MaxLivePasses; pass++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            copy.RunPass(CancellationToken.None);
            if (Stopwatch.GetElapsedTime(startedAt) < TargetPassTime)
            {
                break;
            }
        }

        DurableFile.FlushAll(NewMount);
    }

    private string? Switch()
    {
        try
        {
            using var copy = OpenCopy();
            copy.RunPass(CancellationToken.None);
            DurableFile.FlushAll(NewMount);

            // After the rename, no program can reach the data by its path, so the next pass is certain to be the last.
            DurableFile.CreateFolder(Path.GetDirectoryName(storage.Previous)!);
            CopyStore.Rename(storage.Folder, storage.Previous);
            DurableFile.Flush(storage.Homes);
            if (FindUser(storage.Previous) is { } user)
            {
                return user;
            }

            copy.RunPass(CancellationToken.None, storage.Previous);
            foreach (var folder in Directory.GetDirectories(NewMount))
            {
                HomesCopy.CopyRetentionRecord($"{storage.Previous}/{Path.GetFileName(folder)}", folder);
            }

            DurableFile.FlushAll(NewMount);
            DurableFile.Rename(NewImage, storage.Image);
            return null;
        }
        finally
        {
            Mount();
        }
    }

    /// <summary>Creates and mounts the new image, unless an earlier process has left one that is large enough.</summary>
    private HomesCopy OpenCopy()
    {
        DurableFile.CreateFolder(storage.Folder);
        MountTable.RequireNoMount(storage.Folder);

        // The snapshots of the history share their blocks, and would each take the full size of the data as copies.
        var entries = Directory
            .GetFileSystemEntries(storage.Folder)
            .ToLookup(entry => Path.GetFileName(entry).Contains(CopyPolicy.HistorySuffix, StringComparison.Ordinal));
        var dataBytes = entries[false].Sum(DirectoryTree.Size);
        if (
            !Subvolumes.IsSubvolume(NewMount)
            || Subvolumes.ReadDeviceSize(NewMount).Bytes < dataBytes + (dataBytes / 10) + StorageSpace.DiskReserveBytes
        )
        {
            CreateNew(dataBytes);
        }

        foreach (
            var name in entries[false].Select(Path.GetFileName).Where(name => HomesCopy.IsHome($"{storage.Component}/{name}"))
        )
        {
            Subvolumes.CreateFolder($"{NewMount}/{name}");
        }

        return new HomesCopy(storage.Folder, NewMount, storage.Files, ProcessTable.BootId)
        {
            Excluded = [.. entries[true].Select(entry => $"/{Path.GetFileName(entry)}")],
        };
    }

    private void CreateNew(long dataBytes)
    {
        DeleteNew();
        var free = FileSystem.SpaceOf(storage.Files).FreeBytes - StorageSpace.DiskReserveBytes;
        var bytes = StorageSpace.InitialSize(dataBytes, free);
        if (bytes > free)
        {
            throw new IOException(
                $"it needs {Quantities.FormatApproximateSize(bytes)} on the disk of {storage.Homes}, where "
                    + $"{Quantities.FormatApproximateSize(Math.Max(0, free))} are free. Free space there"
            );
        }

        try
        {
            var image = new BtrfsImage(NewImage);
            image.Create(bytes);
            DurableFile.CreateFolder(NewMount);
            image.Mount(NewMount);
        }
        catch (IOException)
        {
            DeleteNew();
            throw;
        }
    }

    private void Remove()
    {
        if (storage.Exists)
        {
            if (HasData(storage))
            {
                throw new IOException($"{storage.Folder} is not empty");
            }

            BtrfsImage.Unmount(storage.Folder);
            CopyStore.Delete(storage.Previous);
            DurableFile.Delete(storage.Image);
            Directory.Delete(storage.Folder);
        }

        DeleteNew();
        CopyStore.Delete(storage.Files);
    }

    private void DeleteNew()
    {
        UnmountNew();
        File.Delete(NewImage);
    }

    private void UnmountNew()
    {
        if (Subvolumes.IsSubvolume(NewMount))
        {
            BtrfsImage.Unmount(NewMount);
        }

        CopyStore.Delete(NewMount);

        // The manifests have the names of files, which may be the names of users.
        Array.ForEach(Directory.GetFiles(storage.Files, "*.manifest"), File.Delete);
    }

    /// <summary>
    /// Processes that have the data folder as an argument do not count: the guard, and the senders of snapshots, which notice
    /// that the folder was replaced. The check is repeated, because the daemon's scans open files for a moment.
    /// </summary>
    private string? FindUser(string folder)
    {
        string? user = null;
        _ = SpinWait.SpinUntil(IsUnused, UserTimeout);
        return user;

        bool IsUnused()
        {
            user = FolderUsers.Find(folder, exceptArgument: paths.Data).FirstOrDefault();
            return user is null;
        }
    }
}
