using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Storage;

internal enum StorageAction
{
    /// <summary>Mounts the storage, and completes or undoes an interrupted <see cref="Switch"/>.</summary>
    Mount,

    /// <summary>Copies the component's folder to the plain disk while it is in use.</summary>
    Copy,

    /// <summary>Copies the last changes, and puts the copy in place of the mount.</summary>
    Switch,
    Resize,

    /// <summary>Deletes what has expired in a former image, and finally the image.</summary>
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

    /// <summary>Whether the folder has any data. The snapshots that only serve to detect changes do not count.</summary>
    public static bool HasData(SnapshotStorage storage) =>
        Directory.Exists(storage.Folder)
        && Directory
            .EnumerateFileSystemEntries(storage.Folder)
            .Any(entry => Path.GetFileName(entry) != AgentPaths.SnapshotReferencesName);

    /// <summary>Returns the folders of a former image that the history does not need.</summary>
    public static IEnumerable<string> Expired(SnapshotStorage storage) =>
        Directory
            .GetDirectories(storage.Source)
            .Where(folder => SnapshotStorage.FindSnapshot($"{storage.Folder}/{Path.GetFileName(folder)}") is null);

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

        // The image must be able to grow during a long copy, so a copy has a lock of its own.
        using var copyLock = action is StorageAction.Copy or StorageAction.Switch ? Lock("copy-lock") : null;
        using var mountLock = action == StorageAction.Copy ? null : Lock("lock");
        if (mountLock is not null)
        {
            Mount();
        }

        switch (action)
        {
            case StorageAction.Copy when storage.Exists:
                CopyLive();
                break;
            case StorageAction.Switch when storage.Exists:
                return FindUser(storage.Folder) ?? Switch();
            case StorageAction.Resize:
                new BtrfsImage(storage.Image).Resize(storage.Folder, bytes);
                break;
            case StorageAction.Remove when !storage.Exists:
                Remove();
                break;
        }

        return null;
    }

    private LockFile Lock(string name) =>
        LockFile.TryAcquire($"{storage.Files}/{name}", out _)
        ?? throw new IOException("another process is changing the snapshot storage");

    private void Mount()
    {
        // An upgrade may have interrupted release 0.7 while it filled an image.
        Unmount($"{storage.Files}/new");
        if (!storage.NeedsMount)
        {
            return;
        }

        SetAsideForeignFiles();
        if (storage.Exists)
        {
            DurableFile.CreateFolder(storage.Folder);
            new BtrfsImage(storage.Image).Mount(storage.Folder);
            return;
        }

        CopyStore.Delete(storage.Folder);
        CopyStore.Rename(storage.Plain, storage.Folder);
    }

    private void MountSource(string image)
    {
        if (!Subvolumes.IsSubvolume(storage.Source))
        {
            DurableFile.CreateFolder(storage.Source);
            new BtrfsImage(image).Mount(storage.Source);
        }
    }

    private static void Unmount(string folder)
    {
        if (Subvolumes.IsSubvolume(folder))
        {
            BtrfsImage.Unmount(folder);
        }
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

        DurableFile.FlushAll(storage.Plain);
    }

    private string? Switch()
    {
        // After this, no program can reach the data by its path, so the next pass is certain to be the last.
        MountSource(storage.Image);
        if (!SpinWait.SpinUntil(TryUnmountFolder, UserTimeout))
        {
            return "of pryvd";
        }

        try
        {
            using (var copy = OpenCopy())
            {
                copy.RunPass(CancellationToken.None);
            }

            // The manifests have the names of files, which may be the names of users.
            Array.ForEach(Directory.GetFiles(storage.Files, "*.manifest"), File.Delete);
            Array.ForEach(Directory.GetDirectories(storage.Source), CopyRecords);
            DurableFile.FlushAll(storage.Plain);
            DurableFile.Rename(storage.Image, storage.FormerImage);
            return null;
        }
        finally
        {
            Mount();
        }
    }

    private bool TryUnmountFolder()
    {
        try
        {
            Unmount(storage.Folder);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Gives a snapshot of the history its placeholder, and any other folder the record of how long it is kept.</summary>
    private void CopyRecords(string original)
    {
        var name = Path.GetFileName(original);
        var copy = $"{storage.Plain}/{name}";
        if (Directory.Exists(copy))
        {
            HomesCopy.CopyRetentionRecord(original, copy);
        }
        else if (RoleOf(name) == CopyRole.History && CopyChecksum.Read(original) is { } checksum)
        {
            Directory.CreateDirectory(copy);
            File.WriteAllBytes($"{copy}/{SnapshotStorage.PlaceholderName}", []);
            HomeMarker.TryRead(original)?.Write(copy);
            checksum.Write(copy);
        }
    }

    private CopyRole RoleOf(string name) => CopyCatalog.Classify(default, $"{storage.Component}/{name}").Role;

    private HomesCopy OpenCopy()
    {
        MountSource(storage.Image);
        DurableFile.CreateFolder(Path.GetDirectoryName(storage.Plain)!);
        DurableFile.CreateFolder(storage.Plain);

        // Snapshots share their blocks, and would each take the full size of the data as copies.
        var names = Directory.GetFileSystemEntries(storage.Source).Select(entry => Path.GetFileName(entry)).ToLookup(IsExcluded);
        var spares = names[false]
            .Where(name => RoleOf(name) == CopyRole.Standby)
            .Select(name => $"{name}/{new StandbyFolder($"{storage.Source}/{name}").Next}")
            .Where(path => Directory.Exists($"{storage.Source}/{path}"))
            .ToList();
        RequireSpace(names[false].Sum(SizeOf) - spares.Sum(SizeOf) - DirectoryTree.Size(storage.Plain));
        return new HomesCopy(storage.Source, storage.Plain, storage.Files, ProcessTable.BootId)
        {
            Excluded = [.. names[true].Concat(spares).Concat(spares.Select(path => $"{path}.files")).Select(path => $"/{path}")],
        };

        long SizeOf(string path) => DirectoryTree.Size($"{storage.Source}/{path}");

        bool IsExcluded(string name) =>
            name is AgentPaths.SnapshotReferencesName or FormerMirror.ParentName
            || name.Contains(CopyPolicy.HistorySuffix, StringComparison.Ordinal)
            || RoleOf(name) == CopyRole.Trash;
    }

    /// <summary>The copy gives way, because the image must still be able to grow.</summary>
    private void RequireSpace(long bytes)
    {
        var disk = FileSystem.SpaceOf(storage.Files);
        if (CopyPolicy.IsShortForHistory(disk.FreeBytes - bytes, disk.Bytes))
        {
            CopyStore.Delete(storage.Plain);
            throw new IOException($"the disk of {storage.Homes} has no room to copy the data out of it. Free space there");
        }
    }

    private void Remove()
    {
        if (File.Exists(storage.FormerImage))
        {
            MountSource(storage.FormerImage);
            var expired = Expired(storage).ToList();
            if (Directory.GetDirectories(storage.Source).Length > expired.Count)
            {
                expired.ForEach(CopyStore.Delete);

                // This returns the free blocks to the disk. Nothing but deletions is written to the image any more.
                _ = SystemTool.TryRun("fstrim", storage.Source);
                return;
            }
        }

        Unmount(storage.Source);
        CopyStore.Delete(storage.Files);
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
