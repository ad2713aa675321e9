using System.Diagnostics;

namespace Pryvd.Operations.Work;

/// <summary>Makes a folder equal to a home on another node: while the instance runs, and once more when it has stopped.</summary>
internal sealed class CopyRounds(CopyPass pass, CopiedFiles files)
{
    /// <summary>Copies while the instance runs: the last one before it stops shall take no longer than <see cref="Short"/>.</summary>
    private const int Most = 4;

    private static readonly TimeSpan Short = TimeSpan.FromSeconds(3);

    /// <summary>The instance does not run meanwhile.</summary>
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
            await files.MarkAsync(rereadAll, isLive: true, Timeout.InfiniteTimeSpan, cancel).ConfigureAwait(false);
            await pass.RunAsync(isLive: true, Timeout.InfiniteTimeSpan, cancel).ConfigureAwait(false);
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

    /// <inheritdoc cref="FirstAsync"/>
    public async Task LastAsync(CancellationToken cancel)
    {
        await files.MarkAsync(all: false, isLive: false, LastPatience, cancel).ConfigureAwait(false);
        await files.CopyAndCheckAsync(stop => pass.RunAsync(isLive: false, LastPatience, stop), LastPatience, cancel);
    }
}
