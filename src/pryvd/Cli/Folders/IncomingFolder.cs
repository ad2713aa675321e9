using System.Runtime.Versioning;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Merges one downloaded folder or file into its local one.</summary>
internal sealed class IncomingFolder(string localPath, DownloadedFolder download, FolderStates states, FileHashes hashes)
{
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly Dictionary<string, LocalFile> _staged = LocalFile.Scan(download.Path, new FileHashes(null));

    public string LiveOf(string path) =>
        download.Metadata.ContainsKey(path)
        && (_staged.GetValueOrDefault(path) ?? download.Known.GetValueOrDefault(path)) is { } file
            ? file.Fingerprint
            : MountedFile.Absent;

    /// <exception cref="IOException">A file that was not downloaded is needed after all.</exception>
    public void Decide(PullPlan plan)
    {
        var live = download
            .Metadata.Keys.Select(path => (Path: path, State: LiveOf(path)))
            .Where(item => item.State != MountedFile.Absent)
            .ToDictionary();
        var paths = states.Local.Keys.Union(live.Keys).ToList();
        var sqlite = paths
            .Where(path => states.Local.GetValueOrDefault(path)?.Fingerprint != LiveOf(path))
            .SelectMany(DatabasePaths.SqliteCandidatesOf)
            .Distinct()
            .Where(path =>
                states.Local.GetValueOrDefault(path)?.IsSqlite() == true || _staged.GetValueOrDefault(path)?.IsSqlite() == true
            );
        plan.Decide(live, new DatabasePaths(paths, sqlite));
        if (plan.Taken.Find(path => live.ContainsKey(path) && !_staged.ContainsKey(path)) is { } edited)
        {
            throw new IOException($"{localPath}{edited} has changed during the download; run the command again");
        }

        // A local file or link that stays must not be in the way of a folder.
        var staying = plan
            .Kept.Concat(plan.Overruled)
            .Where(path => states.Describe(path).Local is not (MountedFile.Folder or MountedFile.Absent));
        foreach (var path in staying.Where(path => LiveOf(path) == MountedFile.Folder))
        {
            plan.Taken.RemoveAll(below => below.StartsWith($"{path}/", StringComparison.Ordinal));
        }
    }

    /// <returns>The changes to the checkout's record.</returns>
    public List<(string Path, FetchedFile? File)> Apply(PullPlan plan)
    {
        foreach (var path in plan.Taken.OrderByDescending(path => path.Length))
        {
            Remove(path);
        }

        foreach (var path in plan.Taken.Where(_staged.ContainsKey).OrderBy(path => path.Length))
        {
            Put(path);
        }

        var (id, overruled) = (FetchRecord.NewId(), plan.Overruled.ToHashSet(StringComparer.Ordinal));
        var taken = plan.Taken.ToHashSet(StringComparer.Ordinal);
        var record = new List<(string, FetchedFile?)>();

        // The mode of a folder may forbid changes in it.
        foreach (var path in states.Paths.Union(download.Metadata.Keys).OrderByDescending(path => path.Length))
        {
            var isEqual = taken.Contains(path) || states.Describe(path).Local == LiveOf(path);
            if (isEqual || overruled.Contains(path))
            {
                record.Add((path, Complete(path, id, isEqual)));
            }
        }

        hashes.Save();
        return record;
    }

    private string TargetOf(string path) => (states.Local.GetValueOrDefault("")?.Entry.FullName ?? localPath) + path;

    private void Remove(string path)
    {
        var entry = states.Local.GetValueOrDefault(path)?.Entry;
        if (entry is DirectoryInfo { LinkTarget: null } folder)
        {
            // A deleted folder stays for the local files in it.
            if (
                _staged.ContainsKey(path)
                || !folder.EnumerateFileSystemInfos("*", new EnumerationOptions { AttributesToSkip = 0 }).Any()
            )
            {
                folder.Delete();
            }
        }
        else if (entry?.LinkTarget is not null || _staged.GetValueOrDefault(path)?.Entry is not FileInfo { LinkTarget: null })
        {
            entry?.Delete();
        }
    }

    private void Put(string path)
    {
        var (entry, target) = (_staged[path].Entry, TargetOf(path));
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        if (entry.LinkTarget is { } link)
        {
            File.CreateSymbolicLink(target, link);
        }
        else if (entry is DirectoryInfo)
        {
            Directory.CreateDirectory(target);
        }
        else
        {
            File.Move(entry.FullName, target, overwrite: true);
            if (_staged[path].Bytes > 0)
            {
                hashes.Remember(path, FileStamp.FromPath(target), MountedFile.HashOf(LiveOf(path)));
            }
        }
    }

    /// <summary>Gives a path that both sides now have its owner and mode, and returns what the checkout records of it.</summary>
    private FetchedFile? Complete(string path, string id, bool isEqual)
    {
        var live = LiveOf(path);
        if (live == MountedFile.Absent)
        {
            return states.SentOf(path).Fingerprint == MountedFile.Absent ? null : new FetchedFile(MountedFile.Absent, id);
        }

        var metadata = download.Metadata[path];
        if (isEqual && !OperatingSystem.IsWindows())
        {
            SetMetadata(path, live, metadata);
        }

        return new FetchedFile(live, id)
        {
            IsFromCheckout = states.SentOf(path) is { IsAdopted: false } sent && sent.Fingerprint == live,
            User = (int)Math.Min(metadata.User, int.MaxValue),
            Group = (int)Math.Min(metadata.Group, int.MaxValue),
        };
    }

    /// <summary>Changes only what differs, because each change gives the file a new stamp.</summary>
    [UnsupportedOSPlatform("windows")]
    private void SetMetadata(string path, string live, ListedFile metadata)
    {
        var (target, isFolder, isFile) = (TargetOf(path), live == MountedFile.Folder, MountedFile.IsFile(live));
        var isRoot = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess;
        var mode = isRoot || isFolder ? metadata.Mode : metadata.Mode & Permissions;
        mode |= isFolder && !isRoot ? OwnerAccess : default;
        var isOtherOwner =
            OperatingSystem.IsLinux()
            && isRoot
            && FileStat.FromPath(target) is { } stat
            && (stat.Owner, stat.Group) != (metadata.User, metadata.Group);
        var setsMode = (isFolder || isFile) && (isOtherOwner || File.GetUnixFileMode(target) != mode);
        var hasContent = (_staged.GetValueOrDefault(path) ?? download.Known[path]).Bytes > 0;
        var hash = setsMode && hasContent ? hashes.Find(path, FileStamp.FromPath(target)) : null;
        if (OperatingSystem.IsLinux() && isOtherOwner && Libc.ChangeOwner(target, metadata.User, metadata.Group) != 0)
        {
            throw new IOException($"the owner of {target} cannot be set: {Libc.LastError()}");
        }

        if (setsMode)
        {
            File.SetUnixFileMode(target, mode);
        }

        if (hash is not null && OperatingSystem.IsLinux())
        {
            hashes.Remember(path, FileStamp.FromPath(target), hash);
        }
    }
}
