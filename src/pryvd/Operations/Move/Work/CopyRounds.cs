using System.Diagnostics;

namespace Pryvd.Operations.Work;

/// <summary>
/// Synchronizes a folder with a home on another node: repeatedly while the instance runs, and once more after it has stopped.
/// </summary>
internal sealed class CopyRounds(CopyPass pass, CopiedFiles files)
{
    /// <summary>
    /// Maximum number of passes while the instance runs. Passes are repeated until one takes less than <see cref="Short"/>.
    /// </summary>
    private const int Most = 4;

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(3);

    /// <summary>Short, because the instance is down during the final pass.</summary>
    private static readonly TimeSpan LastPatience = TimeSpan.FromSeconds(15);

    /// <param name="verify">Also compares the files that standby rounds or an earlier attempt have verified.</param>
    /// <param name="cancel">Ends it.</param>
    /// <exception cref="WorkException">It cannot be copied.</exception>
    public async Task FirstAsync(bool verify, CancellationToken cancel)
    {
        if (verify)
        {
            files.ForgetChecks();
        }

        var rereadAll = false;
        var corruptCopies = 0;
        for (var number = 1; ; number++)
        {
            var began = Stopwatch.GetTimestamp();
            await files.MarkAsync(rereadAll, isLive: true, Timeout.InfiniteTimeSpan, cancel);
            await pass.RunAsync(isLive: true, Timeout.InfiniteTimeSpan, cancel);
            var check = await files.CheckLiveAsync(cancel);
            files.Keep();

            // A source that is too old to compute digests can only be compared by rsync.
            rereadAll = verify && check is null && number == 1;
            var isCorrupt = check is { Different: > 0 };
            if (isCorrupt && ++corruptCopies == Most)
            {
                files.Require(check!);
            }

            if (number == Most || (Stopwatch.GetElapsedTime(began) < Short && !rereadAll && !isCorrupt))
            {
                return;
            }
        }
    }

    /// <summary>Makes the final pass after the instance has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task LastAsync(CancellationToken cancel)
    {
        await files.MarkAsync(all: false, isLive: false, LastPatience, cancel);
        await files.CopyAndCheckAsync(stop => pass.RunAsync(isLive: false, LastPatience, stop), LastPatience, cancel);
    }
}
