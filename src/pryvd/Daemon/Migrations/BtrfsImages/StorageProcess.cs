using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Hosting;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Storage;

internal enum StorageAction
{
    /// <summary>Mounts the storage, completes or undoes an interrupted conversion, and deletes what has expired in a former image.</summary>
    Maintain,

    /// <summary>Also copies the data to the plain disk, and puts the copy in place of the mount.</summary>
    Convert,
}

/// <summary>
/// The process that changes the <see cref="SnapshotStorage"/> of one component. The guard starts it, because the daemon may not
/// mount anything. It may be killed at any point; see DESIGN.md.
/// </summary>
internal sealed class StorageProcess(AgentPaths paths, SnapshotStorage storage)
{
    /// <summary>The hidden subcommand.</summary>
    public const string Verb = "storage-work";

    private static readonly TimeSpan UserTimeout = TimeSpan.FromSeconds(2);

    public static bool NeedsMaintenance(SnapshotStorage storage) =>
        storage.NeedsMount
        || Directory.Exists(storage.Plain)
        || (
            !storage.Exists
            && (
                !Subvolumes.IsSubvolume(storage.Source)
                || Directory.GetDirectories(storage.Source) is []
                || Expired(storage).Any()
            )
        );

    /// <param name="arguments">The action, the daemon's data folder and the component.</param>
    /// <param name="errors">Receives the reason for a failure.</param>
    public static int Run(string[] arguments, TextWriter errors)
    {
        if (arguments is not [var name, var data, var component] || !Enum.TryParse<StorageAction>(name, out var action))
        {
            errors.WriteLine($"The daemon starts 'pryvd {Verb}'; it is not meant to be run by hand.");
            return 2;
        }

        try
        {
            var paths = new AgentPaths(data);
            new StorageProcess(paths, new SnapshotStorage(paths.HomesOf(component))).Run(action);
            return 0;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            // File names may contain the names of users, and the message is stored on all nodes.
            errors.WriteLine(failure is Snapshots.DiskException disk ? disk.AnonymousMessage : failure.Message);
            return 1;
        }
    }

    /// <summary>Returns the folders of a former image that the history does not need.</summary>
    private static IEnumerable<string> Expired(SnapshotStorage storage) =>
        Directory
            .GetDirectories(storage.Source)
            .Where(folder => SnapshotStorage.FindSnapshot($"{storage.Folder}/{Path.GetFileName(folder)}") is null);

    private void Run(StorageAction action)
    {
        DurableFile.CreateFolder(storage.Files);
        using var exclusive = LockFile.TryAcquire($"{storage.Files}/lock", out _)
            ?? throw new IOException("another process is changing the snapshot storage");
        Recover();
        if (action == StorageAction.Convert && storage.Exists)
        {
            Convert();
        }

        if (!storage.Exists)
        {
            Remove();
        }
    }

    private void Recover()
    {
        Mount();
        if (storage.Exists)
        {
            // An unfinished copy, its manifests and the snapshots that detected changes would keep the data of erased users.
            CopyStore.Delete(storage.Plain);
            CopyStore.Delete($"{storage.Folder}/{AgentPaths.SnapshotReferencesName}");
            Array.ForEach(Directory.GetFiles(storage.Files, "*.manifest"), File.Delete);
        }
    }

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
        if (Directory.Exists(storage.Folder) && Directory.EnumerateFileSystemEntries(storage.Folder).Any())
        {
            CopyStore.RenameToFree(storage.Folder, $"{storage.Folder}~unmounted-");
        }
    }

    private void Convert()
    {
        RequireUnused();

        // After the unmount, no program can reach the data by its path.
        MountSource(storage.Image);
        if (!SpinWait.SpinUntil(TryUnmountFolder, UserTimeout))
        {
            throw new IOException("a process of pryvd is using it");
        }

        try
        {
            Copy();
            Array.ForEach(Directory.GetDirectories(storage.Source), CopyRecords);
            DurableFile.FlushAll(storage.Plain);
            DurableFile.Rename(storage.Image, storage.FormerImage);
        }
        finally
        {
            Recover();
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

    private void Copy()
    {
        DurableFile.CreateFolder(Path.GetDirectoryName(storage.Plain)!);
        DurableFile.CreateFolder(storage.Plain);

        // Snapshots share their blocks, and would each take the full size of the data as copies.
        var names = Directory.GetFileSystemEntries(storage.Source).Select(entry => Path.GetFileName(entry)).ToLookup(IsExcluded);
        var spares = names[false]
            .Where(name => RoleOf(name) == CopyRole.Standby)
            .Select(name => $"{name}/{new StandbyFolder($"{storage.Source}/{name}").Next}")
            .Where(path => Directory.Exists($"{storage.Source}/{path}"))
            .ToList();
        RequireSpace(names[false].Sum(SizeOf) - spares.Sum(SizeOf));
        using var copy = new HomesCopy(storage.Source, storage.Plain)
        {
            Excluded = [.. names[true].Concat(spares).Concat(spares.Select(path => $"{path}.files")).Select(path => $"/{path}")],
        };
        copy.RunPass(CancellationToken.None);

        long SizeOf(string path) => DirectoryTree.Size($"{storage.Source}/{path}");

        bool IsExcluded(string name) =>
            name is FormerMirror.ParentName
            || name.Contains(CopyPolicy.HistorySuffix, StringComparison.Ordinal)
            || RoleOf(name) == CopyRole.Trash;
    }

    private void RequireSpace(long bytes)
    {
        var disk = FileSystem.SpaceOf(storage.Files);
        if (CopyPolicy.IsShortForHistory(disk.FreeBytes - bytes, disk.Bytes))
        {
            throw new IOException($"the disk of {storage.Homes} has no room for a copy");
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
    /// The guard, which has the data folder as an argument, does not count. The check is repeated, because the daemon's scans open
    /// files for a moment.
    /// </summary>
    private void RequireUnused()
    {
        string? user = null;
        if (!SpinWait.SpinUntil(IsUnused, UserTimeout))
        {
            throw new IOException($"process {user} is using it");
        }

        bool IsUnused()
        {
            user = FolderUsers.Find(storage.Folder, exceptArgument: paths.Data).FirstOrDefault();
            return user is null;
        }
    }
}
