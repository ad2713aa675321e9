using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text.Json;

namespace Pryvd.Backup;

/// <summary>
/// Lists, restores and deletes the backups in a repository. Needs no daemon, so it also works after the cluster is lost.
/// </summary>
public sealed class BackupCatalog(Repository repository) : IBackupCatalog
{
    /// <summary>Maximum number of backup ids on one command line.</summary>
    private const int MaxIdsPerCall = 500;

    /// <summary>How long the repository may take to respond.</summary>
    public TimeSpan OpenTimeout { get; init; } = Restic.OpenTimeout;

    public static IBackupCatalog Open(Repository repository, TimeSpan? timeout) =>
        new BackupCatalog(repository) { OpenTimeout = timeout ?? Restic.OpenTimeout };

    /// <summary>Lists all backups, newest first.</summary>
    /// <exception cref="ResticException">The repository cannot be read.</exception>
    public async Task<IReadOnlyList<StoredBackup>> ListAsync(CancellationToken cancel) =>
        StoredBackup.ReadAll(await ListJsonAsync(cancel));

    /// <summary>Restores one backup into a new folder.</summary>
    /// <returns>A readable summary with the size.</returns>
    /// <exception cref="ResticException">The backup could not be restored completely; the folder has been deleted.</exception>
    [SupportedOSPlatform("linux")]
    public Task<string> FetchAsync(string id, string folder, Action<string> report, CancellationToken cancel) =>
        new BackupRestorer(repository, report).RunAsync(id, folder, cancel);

    /// <summary>Returns what a backup has at a path, or null.</summary>
    /// <param name="path">Begins with a slash, and does not end with one.</param>
    /// <exception cref="ResticException">The repository cannot be read.</exception>
    public async Task<BackupEntry?> FindEntryAsync(string id, string path, CancellationToken cancel)
    {
        BackupEntry? found = null;
        await new Restic(repository).RunAsync(["ls", "--json", "--no-lock", id, path], "/", Read, cancel);
        return found;

        void Read(string line)
        {
            if (found is not null)
            {
                return;
            }

            using var document = JsonDocument.Parse(line);
            var node = document.RootElement;
            if (node.TryGetProperty("path", out var own) && own.GetString() == path)
            {
                var mode = (int)(node.Number("mode") % BackupEntry.PermissionsLimit);
                found = new BackupEntry(
                    node.GetProperty("type").GetString()!,
                    mode,
                    node.GetProperty("mtime").GetDateTimeOffset()
                )
                {
                    Bytes = (long)node.Number("size"),
                    Owner = ((uint)node.Number("uid"), (uint)node.Number("gid")),
                };
            }
        }
    }

    /// <summary>Writes the content of a file in a backup, or a tar archive of a folder.</summary>
    /// <exception cref="ResticException">The output is incomplete.</exception>
    public Task DumpAsync(string id, string path, Stream output, CancellationToken cancel) =>
        new Restic(repository) { Output = output }.RunAsync(["dump", "--no-lock", id, path], "/", _ => { }, cancel);

    /// <summary>Returns whether the repository has been initialized.</summary>
    /// <exception cref="ResticException">The repository cannot be opened.</exception>
    public async Task<bool> ExistsAsync(CancellationToken cancel)
    {
        try
        {
            await OpenAsync(cancel);
            return true;
        }
        catch (ResticException missing) when (missing.IsMissing)
        {
            return false;
        }
    }

    /// <summary>
    /// Initializes the repository. Only the <c>backup setup</c> command calls this method. Automatic initialization would be
    /// unsafe, because the empty mount point of an unmounted backup disk could be mistaken for a new repository.
    /// </summary>
    /// <exception cref="ResticException">The repository cannot be created.</exception>
    public Task InitAsync(CancellationToken cancel) =>
        new Restic(repository) { RunTimeout = OpenTimeout }.QueryAsync(["init"], cancel);

    /// <summary>Deletes backups, then prunes unreferenced chunks, including those left by an interrupted deletion.</summary>
    /// <exception cref="ResticException">Some backups may still exist.</exception>
    public async Task DeleteAsync(IEnumerable<StoredBackup> copies, Action<string> report, CancellationToken cancel)
    {
        await OpenAsync(cancel);
        await ForgetAsync([.. copies.Select(copy => copy.Id)], report, cancel);
        await new LogArchive(repository).ForgetExpiredAsync(DeletionLimit.None, report, cancel);
        await new PruneRounds(repository, report).RunAsync(isThorough: true, cancel);
    }

    public async Task<IReadOnlyList<StoredBackup>> PruneAsync(PrunePolicy policy, Action<string> report, CancellationToken cancel)
    {
        var expired = (await ListAsync(cancel))
            .GroupBy(backup => backup.Cluster)
            .SelectMany(cluster => Retention.Expired(policy.Keep, [.. cluster], BackupSubjects.Unknown, policy.Limit.Now))
            .Where(policy.Limit.Allows)
            .ToList();
        await ForgetAsync(expired.ConvertAll(backup => backup.Id), report, cancel);
        await new LogArchive(repository).ForgetExpiredAsync(policy.Limit, report, cancel);
        try
        {
            await new PruneRounds(repository, report).RunAsync(policy.IsThorough, cancel);
        }
        catch (ResticException failure) when (failure.IsDamaged)
        {
            // The nodes cannot replace the index of an append-only repository, and store nothing again that it lists.
            await new RepositoryRepair(repository, report).RunAsync(findsChangedFiles: false, cancel);
            throw;
        }

        return expired;
    }

    /// <summary>
    /// Removes backups without pruning their data. Verifies the removal afterwards, because restic's exit code is not reliable.
    /// </summary>
    /// <exception cref="ResticException">Some of the backups still exist.</exception>
    public async Task ForgetAsync(IReadOnlyCollection<string> ids, Action<string> report, CancellationToken cancel)
    {
        if (ids.Count == 0)
        {
            return;
        }

        var restic = new Restic(repository) { ReportWaiting = report };
        foreach (var batch in ids.Chunk(MaxIdsPerCall))
        {
            var started = Stopwatch.GetTimestamp();
            await restic.QueryAsync(["forget", .. batch], cancel);
            await PruneRounds.YieldAsync(started, cancel);
        }

        // Compare by prefix, because restic 0.14 reports only a shortened id for a new backup.
        var present = await ListIdsAsync(cancel);
        var remaining = ids.Count(id => Array.Exists(present, other => other.StartsWith(id, StringComparison.Ordinal)));
        if (remaining > 0)
        {
            throw new ResticException(
                $"{remaining} of {ids.Count} backups still exist at {repository.Location} although restic reported them as deleted. "
                    + "Check whether the server permits deletions."
            );
        }
    }

    /// <summary>
    /// Listing many backups can take long, so only a test of the connection has a timeout. Each start of restic takes half a
    /// second, so that test runs only if the listing is slow.
    /// </summary>
    internal async Task<string> ListJsonAsync(CancellationToken cancel)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var listing = new Restic(repository).QueryAsync(["snapshots", "--json", "--no-lock"], stop.Token);
        try
        {
            if (await Task.WhenAny(listing, Task.Delay(OpenTimeout / 10, TimeProvider.System, stop.Token)) != listing)
            {
                await OpenAsync(cancel);
            }

            return await listing;
        }
        finally
        {
            await stop.CancelAsync();
            await ((Task)listing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the full ids of all backups in the repository.</summary>
    internal Task<string[]> ListIdsAsync(CancellationToken cancel) => ListFilesAsync("snapshots", cancel);

    /// <summary>Each upload adds an index file, and reads all of them.</summary>
    internal async Task<int> CountIndexFilesAsync(CancellationToken cancel) => (await ListFilesAsync("index", cancel)).Length;

    internal async Task<string[]> ListFilesAsync(string kind, CancellationToken cancel)
    {
        var answer = await new Restic(repository).QueryAsync(["list", kind, "--no-lock"], cancel);
        return answer.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    /// <exception cref="ResticException">The repository does not answer in time.</exception>
    internal Task OpenAsync(CancellationToken cancel) =>
        new Restic(repository) { RunTimeout = OpenTimeout }.QueryAsync(["cat", "config", "--no-lock"], cancel);
}
