using System.Globalization;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Agent.Data;

/// <summary>
/// The only class that renames or deletes folders with data of instances. It refuses a folder in which a file system is
/// mounted. All methods throw <see cref="IOException"/> when they fail.
/// </summary>
internal static class CopyStore
{
    /// <summary>Marks a folder whose deletion has started. Version 0.4 also deletes folders with this suffix.</summary>
    public const string TrashSuffix = ".purged-";

    /// <summary>Held for each rename, and from the check of a folder until the rename that depends on the check.</summary>
    public static Lock RenameLock { get; } = new();

    /// <summary>Renames a folder durably. The target must not exist.</summary>
    public static void Rename(string from, string to)
    {
        lock (RenameLock)
        {
            MountTable.RequireNoMount(from);
            Directory.Move(from, to);
            File.Delete(RetentionRecord.PathOf(from));
        }

        DurableFile.Flush(Path.GetDirectoryName(to)!);
    }

    /// <summary>Deletes a working folder in place. For a copy that could be used later, call <see cref="Discard"/>.</summary>
    public static void Delete(string folder) => DirectoryTree.Delete(folder);

    /// <summary>Renames a folder to the first free name that consists of the prefix and a number.</summary>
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

    /// <summary>Renames a folder that is in the way. The retention policy later gives it an expiry if it has none.</summary>
    /// <param name="home">The home beside which the folder is put. Null if the folder is the home.</param>
    /// <returns>The new path, or null if the folder is empty or missing.</returns>
    public static string? PutAside(string folder, string? home = null)
    {
        var hasContent = Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any();
        return hasContent ? RenameToFree(folder, (home ?? folder) + AgentPaths.RetiredSuffix) : null;
    }

    /// <summary>Renames a home and stores its retention. The retention is stored first, so a crash cannot lose it.</summary>
    public static void Retire(string home, string to, RetentionTerms terms)
    {
        lock (RenameLock)
        {
            MountTable.RequireNoMount(home);
            WriteTerms(home, to, terms);
            Rename(home, to);
        }
    }

    /// <summary>Changes the retention of a retired folder.</summary>
    public static void SetTerms(string folder, RetentionTerms terms) => WriteTerms(folder, folder, terms);

    /// <summary>Moves a folder into the place of a home and removes its marker, which may be from before a purge.</summary>
    public static void Adopt(Action move, string home)
    {
        lock (RenameLock)
        {
            move();
            File.Delete(Path.Combine(home, HomeMarker.FileName));
        }
    }

    /// <summary>Turns a home into trash if its component was purged, so that a new instance of the name starts empty.</summary>
    /// <returns>Whether the home was purged.</returns>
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

    /// <summary>Starts to delete a copy by renaming it, so that a half-deleted folder is never taken for a copy.</summary>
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
            foreach (var file in CopyCatalog.ComponentFolders(paths).SelectMany(RetentionRecord.Stale))
            {
                File.Delete(file);
            }
        }
    }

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
