using System.Diagnostics;
using System.Globalization;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;

namespace Pryvd.Agent.Upgrades;

/// <summary>Searches mounted folders for signs that a container has used them. All searches of one scan share its time limit.</summary>
internal sealed class MountScan(IDriver driver, TimeSpan limit, CancellationToken cancel)
{
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    /// <summary>
    /// Whether anything was created, changed, renamed or deleted after the time. A program cannot set the time of a status change.
    /// </summary>
    /// <returns>Null if the search has failed or run out of time.</returns>
    public Task<bool?> HasChangeAsync(string folder, DateTimeOffset since) =>
        FindAsync(folder, "-newerct", string.Create(CultureInfo.InvariantCulture, $"@{since.ToUnixTimeMilliseconds() / 1_000m}"));

    /// <summary>Whether there is a socket or a pipe, through which a container reaches another program without a trace.</summary>
    /// <returns>Null if the search has failed or run out of time.</returns>
    public Task<bool?> HasSocketAsync(string folder) => FindAsync(folder, "-type", "s,p");

    /// <summary>Whether a Redis keeps only snapshots here. Its latest writes are then in its memory alone.</summary>
    /// <returns>Null if the search has failed or run out of time.</returns>
    public Task<bool?> HasRedisWithoutLogAsync(string folder) =>
        FindAsync(
            folder,
            [
                .. "-maxdepth 3 -name dump.rdb".Split(' '),
                .. "-execdir /usr/bin/test ! -e appendonlydir -a ! -e appendonly.aof ;".Split(' '),
            ]
        );

    private async Task<bool?> FindAsync(string folder, params string[] test)
    {
        var remaining = limit - Stopwatch.GetElapsedTime(_startedAt);
        if (remaining <= TimeSpan.FromMilliseconds(1))
        {
            return null;
        }

        string[] command = ["/usr/bin/find", "-H", folder, .. test, "-printf", "found", "-quit"];
        var outcome = await new BoundedCommand(command, new Dictionary<string, string> { ["PATH"] = "/usr/bin" }, "/")
        {
            Driver = driver,
            Timeout = remaining,
            MaxOutput = 16,
        }.RunAsync(cancel);
        if (outcome.Output.Length > 0)
        {
            return true;
        }

        return outcome.ExitCode == 0 ? false : null;
    }
}
