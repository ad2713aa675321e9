using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// The only class that renames or deletes instance data folders. Folders that contain a mounted file system are rejected. All
/// methods throw <see cref="IOException"/> on failure.
/// </summary>
internal static class CopyStore
{
    /// <summary>Name suffix of a folder whose deletion has started.</summary>
    public const string TrashSuffix = ".purged-";

    private const string ManifestKind = "manifest";

    /// <summary>Serializes renames. Callers also hold this lock while they check a precondition for a rename.</summary>
    public static Lock RenameLock { get; } = new();

    /// <summary>Returns the file that lets a later pass update a snapshot. It follows the folder's renames.</summary>
    public static string ManifestOf(string folder) => RecordFile.Beside(folder, ManifestKind);

    /// <summary>Renames a folder durably. The target must not exist.</summary>
    public static void Rename(string from, string to)
    {
        lock (RenameLock)
        {
            MirrorMount.Remove(from);
            MountTable.RequireNoMount(from);
            new PendingPatch(from).Abandon();
            FormerMirror.Follow(from, to, () => Directory.Move(from, to));
            File.Delete(RetentionRecord.PathOf(from));
            CopyChecksum.Delete(from);
            CopyChecksum.Delete(to);
            File.Delete(ManifestOf(to));
            if (File.Exists(ManifestOf(from)))
            {
                File.Move(ManifestOf(from), ManifestOf(to));
            }
        }

        DurableFile.Flush(Path.GetDirectoryName(to)!);
    }

    /// <summary>Swaps the names of two folders in the same parent folder, atomically and durably.</summary>
    public static void Exchange(string one, string other)
    {
        const uint exchange = 2;
        lock (RenameLock)
        {
            MountTable.RequireNoMount(one);
            MountTable.RequireNoMount(other);
            if (Libc.Rename(Libc.CurrentFolder, one, Libc.CurrentFolder, other, exchange) != 0)
            {
                throw new IOException($"{one} could not be exchanged with {other}: {Libc.LastError()}.");
            }
        }

        DurableFile.Flush(Path.GetDirectoryName(one)!);
    }

    /// <summary>
    /// Deletes a temporary folder in place. For a folder whose data could still be used, call <see cref="Discard"/> instead.
    /// </summary>
    public static void Delete(string folder) => DirectoryTree.Delete(folder);

    /// <summary>Renames a folder to the prefix followed by a number, using the first such name that does not exist yet.</summary>
    /// <returns>The new path.</returns>
    public static string RenameToFree(string folder, string prefix)
    {
        lock (RenameLock)
        {
            var free = Enumerable
                .Range(1, int.MaxValue)
                .Select(number => string.Create(CultureInfo.InvariantCulture, $"{prefix}{number}"))
                .First(path => !Path.Exists(path));
            File.Delete(RetentionRecord.PathOf(free));
            Rename(folder, free);
            return free;
        }
    }

    /// <summary>
    /// Renames a folder so that its path can be reused. If the folder has no expiry time yet, the retention policy sets one
    /// later.
    /// </summary>
    /// <param name="home">
    /// The renamed folder is placed next to this data folder. Null if the folder being renamed is itself the data folder.
    /// </param>
    /// <returns>The new path, or null if the folder is empty or missing.</returns>
    public static string? PutAside(string folder, string? home = null)
    {
        var hasContent = Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any();
        return hasContent ? RenameToFree(folder, (home ?? folder) + AgentPaths.RetiredSuffix) : null;
    }

    /// <summary>
    /// Renames a data folder that is no longer in use and records how long to retain it. The retention period is written first,
    /// so that a crash cannot lose it.
    /// </summary>
    public static void Retire(string home, string to, RetentionTerms terms)
    {
        lock (RenameLock)
        {
            MirrorMount.Remove(home);
            MountTable.RequireNoMount(home);
            WriteTerms(home, to, terms);
            Rename(home, to);
        }
    }

    /// <summary>Changes how long a data folder that is no longer in use is retained.</summary>
    public static void SetTerms(string folder, RetentionTerms terms) => WriteTerms(folder, folder, terms);

    /// <summary>
    /// Makes a folder the data folder of an instance. pryvd's metadata file in the folder is deleted, because it may date from
    /// before the component's data was purged.
    /// </summary>
    public static void Adopt(Action move, string home)
    {
        lock (RenameLock)
        {
            move();
            File.Delete(Path.Combine(home, HomeMarker.FileName));
        }
    }

    /// <summary>
    /// Marks a data folder for deletion if its component was purged, so that a new instance with the same name starts empty.
    /// </summary>
    /// <returns>Whether the folder was marked.</returns>
    public static bool TrashIfPurged(AgentPaths paths, InstanceId instance, string clusterId, ClusterState state)
    {
        if (state.Running.EmptyFrom(instance.Component) == 0)
        {
            return false;
        }

        var home = paths.Home(instance);
        lock (RenameLock)
        {
            var marker = HomeMarker.Read(home);
            if (marker?.ClusterId != clusterId || !CopyPolicy.IsPurged(state, instance.Component, marker.Generation))
            {
                return false;
            }

            RenameToFree(home, home + TrashSuffix);
            return true;
        }
    }

    /// <summary>Deletes the empty folders that the instances of purged components leave behind.</summary>
    public static void DeleteEmptyFolders(AgentPaths paths, ComponentTables running)
    {
        string[] parents = [paths.Homes, paths.Scratches, paths.Files];
        foreach (var folder in parents.Where(Directory.Exists).SelectMany(path => new DirectoryInfo(path).GetDirectories()))
        {
            var isPurged =
                !running.Components.ContainsKey(folder.Name)
                && running.Deleted.GetValueOrDefault(folder.Name) is { DataRetention: DataRetention.Purged };
            if (!isPurged || folder.LinkTarget is not null)
            {
                continue;
            }

            try
            {
                RecordFile.Stale(folder.FullName, DamageRecord.Kind).ToList().ForEach(File.Delete);
                if (!folder.EnumerateFileSystemInfos().Any())
                {
                    folder.Delete();
                }
            }
            catch (IOException)
            {
                // The folder is a mount point, or a new component of that name has begun to use it.
            }
        }
    }

    /// <summary>
    /// Renames a data folder before its deletion, so that a half-deleted folder is never mistaken for valid data.
    /// </summary>
    /// <returns>The folder to pass to <see cref="Delete"/>, or null if nothing is left to delete.</returns>
    public static string? Discard(AgentPaths paths, DataCopy copy)
    {
        var folder = $"{paths.Homes}/{copy.Folder}";
        switch (copy.Role)
        {
            case CopyRole.Trash:
                return folder;
            case CopyRole.PreUpdate:
                var standby = new StandbyFolder(folder);
                var isShared = standby.Complete?.Tree == copy.Tree;
                var trash = isShared ? null : RenameToFree(standby.TreeOf(copy.Tree), folder + TrashSuffix);
                if (!isShared)
                {
                    File.Delete(standby.FilesOf(copy.Tree));
                }

                standby.ReleasePreUpdateCopy();
                return trash;
            case CopyRole.Standby:
                FormerMirror.Create(new StandbyFolder(folder), isPromoted: false);
                break;
            case CopyRole.Staging:
                File.Delete(paths.CopyLink(copy.Instance!.Value, copy.Job));
                break;
            case CopyRole.Home:
                new OriginalOwners(folder).Discard();
                break;
        }

        return RenameToFree(folder, folder + TrashSuffix);
    }

    /// <summary>Deletes the retention records of folders that an operator has removed by hand.</summary>
    public static void DeleteStaleRecords(AgentPaths paths)
    {
        lock (RenameLock)
        {
            foreach (var file in CopyCatalog.ComponentFolders(paths).SelectMany(StaleRecords))
            {
                File.Delete(file);
            }
        }
    }

    private static IEnumerable<string> StaleRecords(string folder) =>
        new[] { RetentionRecord.Kind, CopyChecksum.Kind, MarkerKeeper.Kind, PatchPlan.Kind, ManifestKind }
            .SelectMany(kind => RecordFile.Stale(folder, kind))
            .Concat(MirrorChangeLog.Stale(folder));

    private static void WriteTerms(string folder, string finalPath, RetentionTerms terms)
    {
        var inode = (FileStat.FromPath(folder) ?? throw new DirectoryNotFoundException($"{folder} does not exist.")).Inode;
        new RetentionRecord(inode, terms).Write(finalPath);
        if (HomeMarker.TryRead(folder) is { } marker)
        {
            DateTimeOffset? until = terms.ExpiresMs is { } ms ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;
            (marker with { KeptUntil = until, IsLeft = terms.Reason == CopyReason.LeftBehind }).Write(folder);
        }
    }
}
