using System.Globalization;

namespace Pryvd.Backup;

/// <summary>
/// Checks that the repository has every chunk of every backup, and reads a random part of its packs. Unlike a choice of files,
/// that also covers a database that is one large file.
/// </summary>
internal sealed class RepositorySample(Repository repository)
{
    /// <summary>Restic chooses packs by their number. It closes a pack at 16 MiB, and the last chunk can have 8 MiB.</summary>
    private const long MaxPackBytes = 25L << 20;

    /// <summary>The lock of a check is exclusive, and would keep frequent backups and archived logs out for the whole download.</summary>
    private static readonly string[] Check = ["check", "--no-lock", "--with-cache"];

    private readonly BackupCatalog _catalog = new(repository);

    /// <returns>A sentence about what was checked, without its period.</returns>
    /// <exception cref="ResticException">Data is missing or damaged, or the repository cannot be read.</exception>
    public async Task<string> ReadAsync(long maxBytes, CancellationToken cancel)
    {
        const string Complete = "The repository has every chunk of its backups";
        var records = await ListRecordsAsync(cancel);
        var packs = (await _catalog.ListFilesAsync("packs", cancel)).Length;
        var count = Math.Min(packs, Math.Max(1, maxBytes / MaxPackBytes));
        var percent = Math.Min(100, 100.0 * count / Math.Max(1, packs));
        var subset = string.Create(
            CultureInfo.InvariantCulture,
            $"--read-data-subset={Math.Ceiling(percent * 1e6) / 1e6:0.######}%"
        );
        try
        {
            await new Restic(repository).QueryAsync([.. Check, subset], cancel);
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{Complete}, and a random {percent:0.##} % of its files are intact"
            );
        }
        catch (ResticException)
        {
            if (!records.Except(await ListRecordsAsync(cancel)).Any())
            {
                throw;
            }

            await new Restic(repository).QueryAsync(Check, cancel);
            return $"{Complete}, but a cleanup has interrupted the sample";
        }
    }

    /// <summary>Only a cleanup deletes these files, and it does so before it deletes any pack that they name.</summary>
    private async Task<string[]> ListRecordsAsync(CancellationToken cancel) =>
        [.. await _catalog.ListFilesAsync("snapshots", cancel), .. await _catalog.ListFilesAsync("index", cancel)];
}
