using System.Runtime.Versioning;

namespace Pryvd.Backup;

/// <summary>What is kept in a place. It needs no daemon, so it also works when the cluster is gone.</summary>
public sealed class Copies(Repository repository)
{
    /// <summary>As many ids fit into one command line.</summary>
    private const int MostAtOnce = 500;

    /// <summary>How long the place may take to answer.</summary>
    public TimeSpan Patience { get; init; } = Restic.LongestOpening;

    /// <summary>All of them, the newest first.</summary>
    /// <exception cref="ResticException">The place cannot be read.</exception>
    public async Task<IReadOnlyList<SavedCopy>> ListAsync(CancellationToken cancel)
    {
        // A long list may take its time, once it is known that somebody answers.
        await OpenAsync(cancel).ConfigureAwait(false);
        return SavedCopy.ReadAll(await new Restic(repository).AskAsync(["snapshots", "--json", "--no-lock"], cancel).ConfigureAwait(false));
    }

    /// <summary>Brings one into a new folder.</summary>
    /// <returns>Its size, for people.</returns>
    /// <exception cref="ResticException">It cannot be had whole, and the folder is gone.</exception>
    [SupportedOSPlatform("linux")]
    public Task<string> FetchAsync(string id, string folder, Action<string> say, CancellationToken cancel) => new Fetching(repository, say).RunAsync(id, folder, cancel);

    /// <summary>Whether there are backups at the place, or none yet.</summary>
    /// <exception cref="ResticException">It cannot be opened.</exception>
    public async Task<bool> IsThereAsync(CancellationToken cancel)
    {
        try
        {
            await OpenAsync(cancel).ConfigureAwait(false);
            return true;
        }
        catch (ResticException missing) when (missing.IsMissing)
        {
            return false;
        }
    }

    /// <summary>Makes the place. Only <c>backup setup</c> does, so that a disk that is not mounted is never taken for a new one.</summary>
    /// <exception cref="ResticException">It cannot be made.</exception>
    public Task MakeAsync(CancellationToken cancel) => new Restic(repository) { Patience = Patience }.AskAsync(["init"], cancel);

    /// <summary>Deletes backups, and then the pieces that no other one needs, also those that an interrupted deletion has left.</summary>
    /// <exception cref="ResticException">Some may still be there.</exception>
    public async Task DeleteAsync(IEnumerable<SavedCopy> copies, Action<string> say, CancellationToken cancel)
    {
        await OpenAsync(cancel).ConfigureAwait(false);
        await ForgetAsync([.. copies.Select(copy => copy.Id)], say, cancel);

        // By default restic leaves up to 5% of unused data, which could be the data of an erased user.
        await new Restic(repository) { Say = say }.AskAsync(["prune", "--max-unused", "0"], cancel);
    }

    /// <summary>Deletes backups but not their data, and checks that they are gone: restic's exit code does not prove it.</summary>
    /// <exception cref="ResticException">Some are still there.</exception>
    public async Task ForgetAsync(IReadOnlyCollection<string> ids, Action<string> say, CancellationToken cancel)
    {
        if (ids.Count == 0)
        {
            return;
        }

        var restic = new Restic(repository) { Say = say };
        foreach (var some in ids.Chunk(MostAtOnce))
        {
            await restic.AskAsync(["forget", .. some], cancel);
        }

        // Restic 0.14 names a new backup only by the start of its id.
        var present = await ListIdsAsync(cancel);
        var remaining = ids.Count(id => Array.Exists(present, other => other.StartsWith(id, StringComparison.Ordinal)));
        if (remaining > 0)
        {
            throw new ResticException(
                $"{remaining} of {ids.Count} backups are still at {repository.Place} after restic deleted them. "
                + "Check whether the server permits deletions.");
        }
    }

    /// <summary>The ids of all backups at the place, in full.</summary>
    internal async Task<string[]> ListIdsAsync(CancellationToken cancel)
    {
        var answer = await new Restic(repository).AskAsync(["list", "snapshots", "--no-lock"], cancel);
        return answer.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    private Task OpenAsync(CancellationToken cancel) => new Restic(repository) { Patience = Patience }.AskAsync(["cat", "config", "--no-lock"], cancel);
}
