using System.Diagnostics;

namespace Pryvd.Operations.Work;

/// <summary>
/// Synchronizes a local folder with an instance's data folder on another node: repeatedly while the instance runs, and once more
/// after it has stopped.
/// </summary>
internal sealed class CopyRounds(CopyPass pass, ChangedFileTracker files)
{
    /// <summary>
    /// Maximum number of copy passes while the instance is running. Copying is repeated until a pass takes less than
    /// <see cref="TargetPassTime"/>.
    /// </summary>
    private const int MaxLivePasses = 4;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long to retry after a lost connection during the last copy pass. The timeout is short because the instance is stopped
    /// during that pass.
    /// </summary>
    private static readonly TimeSpan FinalRetryTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Copies the data in repeated passes while the instance is running.</summary>
    /// <param name="verify">
    /// If true, all files are verified, even those that were already verified by a standby sync or an earlier attempt.
    /// </param>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyLiveAsync(bool verify, CancellationToken cancel)
    {
        if (verify)
        {
            files.ForgetChecks();
        }

        var rereadAll = false;
        var corruptCopies = 0;
        for (var number = 1; ; number++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await files.MarkChangedAsync(rereadAll, isLive: true, Timeout.InfiniteTimeSpan, cancel);
            await pass.RunAsync(isLive: true, Timeout.InfiniteTimeSpan, cancel);
            var check = await files.CheckLiveAsync(cancel);
            files.CommitList();

            // If the source node's pryvd version is too old to compute file digests, verify the copy by making rsync read all
            // files again.
            rereadAll = verify && check is null && number == 1;
            var isCorrupt = check is { Different: > 0 };
            if (isCorrupt && ++corruptCopies == MaxLivePasses)
            {
                files.Require(check!);
            }

            if (number == MaxLivePasses || (Stopwatch.GetElapsedTime(startedAt) < TargetPassTime && !rereadAll && !isCorrupt))
            {
                return;
            }
        }
    }

    /// <summary>Copies the remaining changes after the instance has stopped.</summary>
    /// <exception cref="WorkException">The data cannot be copied.</exception>
    public async Task CopyFinalAsync(CancellationToken cancel)
    {
        await files.MarkChangedAsync(all: false, isLive: false, FinalRetryTimeout, cancel);
        await files.CopyAndCheckAsync(stop => pass.RunAsync(isLive: false, FinalRetryTimeout, stop), FinalRetryTimeout, cancel);
    }
}
