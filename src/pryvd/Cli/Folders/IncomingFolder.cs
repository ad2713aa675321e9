using System.Formats.Tar;
using Pryvd.Hosting;
using Pryvd.Model.Components;

namespace Pryvd.Cli.Folders;

/// <summary>Merges one downloaded folder or file into its local one.</summary>
/// <param name="staged">The download.</param>
/// <param name="metadata">The archive's entry for each path of the download.</param>
internal sealed class IncomingFolder(
    string localPath,
    string staged,
    IReadOnlyDictionary<string, TarEntry> metadata,
    FolderStates states
)
{
    private const UnixFileMode Permissions = (UnixFileMode)0b111_111_111;
    private const UnixFileMode OwnerAccess = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly Dictionary<string, LocalFile> _live = LocalFile.Scan(staged, new Dictionary<string, FetchedFile>());

    public string LiveOf(string path) => _live.GetValueOrDefault(path)?.Fingerprint ?? MountedFile.Absent;

    public void Decide(PullPlan plan)
    {
        var sqlite = states.Local.Concat(_live).Where(item => item.Value.IsSqlite()).Select(item => item.Key);
        plan.Decide(
            _live.ToDictionary(item => item.Key, item => item.Value.Fingerprint),
            new DatabasePaths(states.Local.Keys.Union(_live.Keys), sqlite)
        );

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

        foreach (var path in plan.Taken.Where(_live.ContainsKey).OrderBy(path => path.Length))
        {
            Put(path);
        }

        var (id, overruled) = (FetchRecord.NewId(), plan.Overruled.ToHashSet(StringComparer.Ordinal));
        var taken = plan.Taken.ToHashSet(StringComparer.Ordinal);
        var record = new List<(string, FetchedFile?)>();

        // The mode of a folder may forbid changes in it.
        foreach (var path in states.Paths.Union(_live.Keys).OrderByDescending(path => path.Length))
        {
            var isEqual = taken.Contains(path) || states.Describe(path).Local == LiveOf(path);
            if (isEqual || overruled.Contains(path))
            {
                record.Add((path, Complete(path, id, isEqual)));
            }
        }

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
                _live.ContainsKey(path)
                || !folder.EnumerateFileSystemInfos("*", new EnumerationOptions { AttributesToSkip = 0 }).Any()
            )
            {
                folder.Delete();
            }
        }
        else if (entry?.LinkTarget is not null || _live.GetValueOrDefault(path)?.Entry is not FileInfo { LinkTarget: null })
        {
            entry?.Delete();
        }
    }

    private void Put(string path)
    {
        var (entry, target) = (_live[path].Entry, TargetOf(path));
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
        }
    }

    /// <summary>Gives a path that both sides now have its owner and mode, and returns what the checkout records of it.</summary>
    private FetchedFile? Complete(string path, string id, bool isEqual)
    {
        if (!_live.TryGetValue(path, out var live))
        {
            return states.SentOf(path).Fingerprint == MountedFile.Absent ? null : new FetchedFile(MountedFile.Absent, id);
        }

        var (entry, target) = (metadata[path], TargetOf(path));
        var fetched = new FetchedFile(live.Fingerprint, id) { User = entry.Uid, Group = entry.Gid };
        if (!isEqual)
        {
            return fetched;
        }

        var isRoot = OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess;
        if (OperatingSystem.IsLinux() && isRoot && Libc.ChangeOwner(target, (uint)entry.Uid, (uint)entry.Gid) != 0)
        {
            throw new IOException($"the owner of {target} cannot be set: {Libc.LastError()}");
        }

        if (entry.EntryType == TarEntryType.SymbolicLink)
        {
            return fetched;
        }

        var isFolder = entry.EntryType == TarEntryType.Directory;
        var mode = isRoot || isFolder ? entry.Mode : entry.Mode & Permissions;
        mode |= isFolder && !isRoot ? OwnerAccess : default;
        if (!OperatingSystem.IsWindows() && File.GetUnixFileMode(target) != mode)
        {
            File.SetUnixFileMode(target, mode);
        }

        return isFolder ? fetched : fetched with { Stamp = new LocalFile(new FileInfo(target), live.Fingerprint).Stamp };
    }
}
