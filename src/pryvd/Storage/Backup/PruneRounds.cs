using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Pryvd.Backup;

/// <summary>
/// Deletes the data that no backup references. Restic locks the whole repository meanwhile, so the work is done in short rounds,
/// and backups and WAL uploads run between them.
/// </summary>
internal sealed partial class PruneRounds(Repository repository, Action<string> report)
{
    /// <summary>Restic rewrites whole packs, which have 16 to 24 MiB unless the user chose another size.</summary>
    private const long MinRoundBytes = 25L << 20;
    private const long MaxRoundBytes = 16L << 30;
    private const int MaxGrowth = 4;
    private const int MaxAttempts = 3;

    /// <summary>Freeing a few bytes can mean downloading and uploading a whole pack.</summary>
    private const int ToleratedPercent = 5;

    private static readonly TimeSpan TargetRepackTime = TimeSpan.FromSeconds(8);

    /// <summary>Long enough for every waiting restic to try again.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    /// <summary>The next cleanup continues where this one ends.</summary>
    private static readonly TimeSpan MaxRoutineTime = TimeSpan.FromHours(1);

    /// <summary>Lets waiting uploads use the repository, if it has been locked for long since the given timestamp.</summary>
    public static Task YieldAsync(long lockedAt, CancellationToken cancel) =>
        Stopwatch.GetElapsedTime(lockedAt) < TargetRepackTime
            ? Task.CompletedTask
            : Task.Delay(Pause, TimeProvider.System, cancel);

    /// <summary>Merges the index files and the small packs that each upload leaves, and rewrites no large pack of data.</summary>
    public Task CompactAsync(CancellationToken cancel) => RunRoundAsync("unlimited", MinRoundBytes, cancel);

    /// <summary>Finds missing data as a cleanup does, and changes nothing.</summary>
    /// <returns>A summary for the operator.</returns>
    public async Task<string> CheckAsync(CancellationToken cancel)
    {
        await new Restic(repository) { ReportWaiting = report }.QueryAsync(
            ["prune", "--dry-run", "--max-unused", "unlimited"],
            cancel
        );
        return "the repository is complete";
    }

    /// <param name="isThorough">Whether all unused data must go, however long that takes.</param>
    /// <exception cref="ResticException">Unused data may remain.</exception>
    public async Task RunAsync(bool isThorough, CancellationToken cancel)
    {
        var started = Stopwatch.GetTimestamp();
        var (minBytes, bytes, isStrict) = (MinRoundBytes, MinRoundBytes, isThorough);
        for (var number = 1; isThorough || Stopwatch.GetElapsedTime(started) < MaxRoutineTime; number++)
        {
            // The first round tolerates nothing, so that deleted data also leaves a repository that hardly changes.
            var round = await RunWithRetriesAsync(isStrict || number == 1 ? "0" : $"{ToleratedPercent}%", bytes, cancel);
            if (round.IsClean || (!isThorough && round.UnusedPercent <= ToleratedPercent))
            {
                return;
            }

            if (round.RepackTime is { } took)
            {
                // In a very large repository, short rounds would spend nearly all their time on the index.
                var target = new[] { TargetRepackTime, round.LockTime - took }.Max();
                bytes = Math.Clamp((long)(bytes * Math.Min(MaxGrowth, target / took)), minBytes, MaxRoundBytes);
            }
            else if (bytes < MaxRoundBytes)
            {
                // No pack fitted into the round, or restic has left out the duplicates of two simultaneous backups from its limit.
                minBytes = bytes = Math.Min(MaxRoundBytes, 2 * bytes);
                isStrict = true;
            }
            else
            {
                throw new ResticException($"restic does not remove {round.Unused} of unused data at {repository.Location}.");
            }

            report($"{round.Unused} of unused data remain");
            await Task.Delay(new[] { Pause, 2 * round.LockTime }.Min(), TimeProvider.System, cancel);
        }
    }

    /// <summary>Restic does not reconnect to an SFTP server, and a long cleanup should outlast a dropped connection.</summary>
    private async Task<Round> RunWithRetriesAsync(string maxUnused, long maxBytes, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await RunRoundAsync(maxUnused, maxBytes, cancel);
            }
            catch (ResticException failure)
                when (attempt < MaxAttempts
                    && failure is { IsLocked: false, IsReadOnly: false, IsMissing: false, IsDamaged: false }
                )
            {
                report($"trying again: {failure.Message}");
                await Task.Delay(Pause, TimeProvider.System, cancel);
            }
        }
    }

    private async Task<Round> RunRoundAsync(string maxUnused, long maxBytes, CancellationToken cancel)
    {
        var (locked, repacking) = (new Stopwatch(), new Stopwatch());
        var result = Match.Empty;
        await new Restic(repository) { ReportWaiting = report }.RunAsync(
            ["prune", "--max-unused", maxUnused, "--max-repack-size", FormattableString.Invariant($"{maxBytes}")],
            "/",
            Read,
            cancel
        );
        if (!result.Success)
        {
            throw new ResticException($"restic did not report how much unused data remains at {repository.Location}.");
        }

        _ = int.TryParse(result.Groups["percent"].Value, out var percent);
        return new Round(
            result.Groups["size"].Value,
            percent,
            locked.Elapsed,
            repacking.ElapsedTicks > 0 ? repacking.Elapsed : null
        );

        void Read(string line)
        {
            if (line.StartsWith("loading ", StringComparison.Ordinal))
            {
                locked.Start();
            }
            else if (line.StartsWith("repacking packs", StringComparison.Ordinal))
            {
                repacking.Start();
            }
            else if (line.StartsWith("rebuilding index", StringComparison.Ordinal))
            {
                repacking.Stop();
            }
            else if (!result.Success)
            {
                result = UnusedAfter().Match(line);
            }
        }
    }

    [GeneratedRegex(@"^unused size after prune: (?<size>[0-9.]+ \w+) \((?<percent>[0-9]*)")]
    private static partial Regex UnusedAfter();

    /// <param name="Unused">The size of the unused data that remains, as restic prints it.</param>
    /// <param name="UnusedPercent">Its share of the repository, rounded down.</param>
    /// <param name="RepackTime">Null if no pack was rewritten.</param>
    private sealed record Round(string Unused, int UnusedPercent, TimeSpan LockTime, TimeSpan? RepackTime)
    {
        public bool IsClean => Unused == "0 B";
    }
}
