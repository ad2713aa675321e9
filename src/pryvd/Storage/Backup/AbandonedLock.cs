using System.Text.Json;

namespace Pryvd.Backup;

/// <summary>Releases the exclusive lock of a machine that was lost while it deleted backups.</summary>
internal sealed class AbandonedLock(TimeProvider clock)
{
    /// <summary>
    /// A node that the cluster has lost may still be deleting, because restic outlives the daemon. A running restic replaces its
    /// lock every five minutes.
    /// </summary>
    public static readonly TimeSpan MinAge = TimeSpan.FromMinutes(6);

    private Dictionary<string, long> _seenAt = [];

    /// <summary>Removes the lock if a lost machine owns it, and a call at least <see cref="MinAge"/> ago saw the same lock.</summary>
    /// <param name="lost">The host names of the lost machines, without their domains.</param>
    /// <returns>The owner of the removed lock, or null.</returns>
    /// <exception cref="ResticException">The locks could not be read or removed.</exception>
    public async Task<string?> TryReleaseAsync(Repository repository, IReadOnlyCollection<string> lost, CancellationToken cancel)
    {
        var restic = new Restic(repository) { RunTimeout = Restic.OpenTimeout };
        var ids = await restic.QueryAsync(["list", "locks", "--no-lock"], cancel);
        _seenAt = ids.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .ToDictionary(id => id, id => _seenAt.GetValueOrDefault(id, clock.GetTimestamp()));
        foreach (var (id, _) in _seenAt.Where(item => clock.GetElapsedTime(item.Value) >= MinAge))
        {
            using var json = JsonDocument.Parse(await restic.QueryAsync(["cat", "lock", id, "--no-lock"], cancel));
            var host = json.RootElement.GetProperty("hostname").GetString() ?? "";
            if (
                json.RootElement.GetProperty("exclusive").GetBoolean()
                && lost.Contains(host.Split('.')[0], StringComparer.OrdinalIgnoreCase)
            )
            {
                // Restic cannot remove a single lock. While the exclusive lock exists, no other process can have acquired one.
                await restic.QueryAsync(["unlock", "--remove-all"], cancel);
                return host;
            }
        }

        return null;
    }
}
