using Pryvd.Agent.Runner;
using Pryvd.Backup;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>Keeps the backup repository out of the folders that a restore, a failover or a purge replaces.</summary>
internal static class RepositoryFolder
{
    private const string LocalScheme = "local:";

    /// <summary>A server keeps its repositories near the top of its volume, so the search for one may end early.</summary>
    private const int MaxSearchedEntries = 5_000;
    private const int MaxEntriesPerFolder = 200;

    private static readonly EnumerationOptions AllEntries = new() { AttributesToSkip = 0 };

    /// <summary>Returns why a repository is in danger, or null if its path does not lead into the given folder.</summary>
    /// <param name="self">The name of this node.</param>
    public static string? FindError(string location, string self, string data)
    {
        var folder = location.StartsWith(LocalScheme, StringComparison.Ordinal)
            ? location[LocalScheme.Length..]
            : BackupLocations.FolderOn(location, self) ?? location;
        return folder.StartsWith('/') && FindAliasIn(data, folder) is { } inside ? Describe(inside) : null;
    }

    /// <summary>
    /// Also recognizes a repository that the project serves. Servers for NFS, SFTP and restic store its files under their names,
    /// and so do some for S3.
    /// </summary>
    /// <exception cref="WorkException">The cluster's repository lies in the data folder.</exception>
    public static async Task RequireOutsideAsync(
        AgentContext context,
        BackupProcessRunner runner,
        string home,
        CancellationToken cancel
    )
    {
        var location = BackupSettings.From(context.Session.Store.Read().State.Vars).To;
        if (FindError(location, context.Self.Name, home) is { } error)
        {
            throw new WorkException(error);
        }

        if (location.Length == 0 || FindRepositories(home) is not [_, ..] candidates)
        {
            return;
        }

        var ids = await TryListAsync(await runner.OpenForDaemonAsync(cancel), cancel);
        if (ids.Length > 0 && candidates.Find(folder => ids.All(id => Path.Exists($"{folder}/snapshots/{id}"))) is { } served)
        {
            throw new WorkException(Describe(served));
        }
    }

    private static string Describe(string folder) =>
        $"the backup repository {folder} lies in the data of a project, so restoring or deleting that "
        + "project would delete backups. Keep the repository in a folder outside, and name it with 'pryvd backup setup FOLDER'";

    /// <summary>A project must be restorable from a local copy while the repository is down.</summary>
    private static async Task<string[]> TryListAsync(Repository repository, CancellationToken cancel)
    {
        try
        {
            var catalog = new BackupCatalog(repository);
            await catalog.OpenAsync(cancel);
            return await catalog.ListIdsAsync(cancel);
        }
        catch (ResticException)
        {
            return [];
        }
    }

    /// <summary>Returns the folders that look like a repository of restic.</summary>
    private static List<string> FindRepositories(string home)
    {
        var (found, pending) = (new List<string>(), new Queue<string>([home]));
        for (var searched = 0; searched < MaxSearchedEntries && pending.TryDequeue(out var folder); searched++)
        {
            var entries = EntriesOf(folder);
            searched += entries.Count;
            if (entries.Count(entry => entry.Name is "config" or "keys" or "snapshots") == 3)
            {
                found.Add(folder);
                continue;
            }

            foreach (var below in entries.OfType<DirectoryInfo>().Where(entry => entry.LinkTarget is null))
            {
                pending.Enqueue(below.FullName);
            }
        }

        return found;
    }

    private static List<FileSystemInfo> EntriesOf(string folder)
    {
        try
        {
            return [.. new DirectoryInfo(folder).EnumerateFileSystemInfos("*", AllEntries).Take(MaxEntriesPerFolder)];
        }
        catch (IOException)
        {
            // The service has deleted the folder, or the data is lost.
            return [];
        }
    }

    private static string? FindAliasIn(string data, string folder)
    {
        try
        {
            var prefix = $"{MountTable.RealPath(data)}/";
            return MountTable
                .Read()
                .AliasesOf(folder)
                .FirstOrDefault(alias => alias.StartsWith(prefix, StringComparison.Ordinal))
                ?.TrimEnd('/');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // Restic cannot open such a path either, and says why.
            return null;
        }
    }
}
