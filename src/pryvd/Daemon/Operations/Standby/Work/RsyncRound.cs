using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Operations.Work;

/// <summary>
/// Until 0.7: syncs a standby copy from a node that runs pryvd 0.4 and cannot send snapshots. Rsync copies the data while the
/// instance runs, and again during a short pause. Changes are detected by ctime.
/// </summary>
/// <param name="driver">Runs the commands. If null, they run as children of this daemon.</param>
/// <param name="source">The node that stores the instance's data.</param>
/// <param name="clock">Returns the cluster time in milliseconds.</param>
/// <param name="pauseLimit">Maximum time for which the instance may be paused.</param>
internal sealed class RsyncRound(
    IDriver? driver,
    StandbyFolder folder,
    IHomeSource source,
    CopyProgress progress,
    Func<long> clock,
    TimeSpan pauseLimit
)
{
    /// <summary>
    /// Maximum number of rsync runs while the instance is running. Rsync is repeated until a run takes less than
    /// <see cref="TargetPassTime"/>, so that little is left to copy while the instance is paused.
    /// </summary>
    private const int MaxLivePasses = 6;

    /// <summary>
    /// For a data folder with many files, the number of attempts to get a consistent copy without pausing the instance.
    /// </summary>
    private const int MaxIdleAttempts = 3;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a lost connection is retried. The timeout is short because the next standby refresh retries anyway.
    /// </summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// An rsync pass that sends nothing for this long is restarted. Rsync can hang if a file is replaced by a named pipe that has
    /// no writer.
    /// </summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    /// <summary>
    /// The source node gets this much time to report its result, in addition to the maximum time for which the instance may be
    /// paused.
    /// </summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly StandbyChangeTracker _files = new(driver, folder, source);

    /// <summary>Whether to write a new standby copy even if no files have changed.</summary>
    public bool IsForced { get; init; }

    /// <summary>Minimum size in bytes of a file that counts as large.</summary>
    public long MinHotFileBytes { get; init; } = HotFiles.MinFileBytes;

    /// <summary>
    /// A data folder counts as having many files if its file list has at least this many bytes. A list of 4 MiB holds about
    /// 50,000 files.
    /// </summary>
    public required long LargeListBytes { get; init; }

    /// <summary>
    /// Copies the instance's data into one of the standby copy's two folders and flushes it to disk. Copies nothing if the
    /// standby copy is up to date.
    /// </summary>
    /// <returns>The description of the finished standby copy, for the caller to record.</returns>
    /// <exception cref="WorkException">The refresh failed. The previous standby is still complete.</exception>
    /// <exception cref="IOException">A disk operation failed. The previous standby copy is still intact.</exception>
    public async Task<CompleteCopy> RunAsync(string tree, CancellationToken cancel)
    {
        var startedAt = clock();
        await _files.ListAsync(cancel);
        if (!IsForced && folder.Complete is { } complete && _files.MatchesTree(complete.Tree))
        {
            // No files have changed, so copy nothing. Just record that the standby was up to date when the file listing started.
            return complete with { MomentMs = startedAt, HeldMs = 0 };
        }

        await _files.PrepareAsync(tree, cancel);
        await CopyAsync(tree, cancel);
        return await TryIdleSnapshotAsync(tree, cancel) ?? await PausedSnapshotAsync(tree, cancel);
    }

    private async Task CopyAsync(string tree, CancellationToken cancel)
    {
        for (var number = 1; ; number++)
        {
            var passStartedAt = Stopwatch.GetTimestamp();
            await _files.MarkChangedAsync(tree, cancel);
            await PassOf(tree).RunAsync(isLive: true, RetryTimeout, cancel);
            await _files.CommitListAsync(tree, cancel);
            if (
                number == MaxLivePasses
                || Stopwatch.GetElapsedTime(passStartedAt) < TargetPassTime
                || HotFiles.IsWorthUsing(folder.TreeOf(tree), _files.Changing, MinHotFileBytes)
            )
            {
                return;
            }

            await _files.ListAsync(cancel);
        }
    }

    /// <summary>
    /// Tries to take a snapshot without pausing the instance, for data folders with too many files to list within the pause
    /// limit. The snapshot is consistent if the file lists before and after copying are equal.
    /// </summary>
    /// <returns>Null if the folder has so few files that pausing is quick enough, or if it changed during the copy.</returns>
    private async Task<CompleteCopy?> TryIdleSnapshotAsync(string tree, CancellationToken cancel)
    {
        if (_files.ListBytes < LargeListBytes)
        {
            return null;
        }

        var snapshotTime = clock();
        await _files.ListAsync(cancel);
        for (var number = 1; number <= MaxIdleAttempts; number++)
        {
            await _files.MarkChangedAsync(tree, cancel);
            await PassOf(tree).RunAsync(isLive: true, RetryTimeout, cancel);
            await _files.CommitListAsync(tree, cancel);
            var next = clock();
            await _files.ListAsync(cancel);
            if (_files.IsUnchangedSinceCopy())
            {
                return await FinishAsync(new CompleteCopy(tree, snapshotTime, 0), cancel);
            }

            snapshotTime = next;
        }

        return null;
    }

    private async Task<CompleteCopy> FinishAsync(CompleteCopy complete, CancellationToken cancel)
    {
        await _files.CheckAsync(complete.Tree, cancel);
        await Task.Run(() => DurableFile.FlushAll(folder.TreeOf(complete.Tree)), cancel);
        _files.Finish(complete.Tree);
        return complete;
    }

    /// <summary>
    /// Takes a snapshot while the instance is paused. The snapshot time is read before the pause, so the snapshot contains every
    /// write acknowledged before that time.
    /// </summary>
    private async Task<CompleteCopy> PausedSnapshotAsync(string tree, CancellationToken cancel)
    {
        await using var hot = await HotFiles.StartAsync(source, folder.TreeOf(tree), _files.Changing, MinHotFileBytes, cancel);
        var snapshotTime = clock();
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        lifetime.CancelAfter(pauseLimit + Margin);
        try
        {
            var pausedMs = await CopyWhilePausedAsync(tree, hot, lifetime.Token);
            return await FinishAsync(new CompleteCopy(tree, snapshotTime, pausedMs), cancel);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new WorkException(
                $"the last changes could not be copied within the pause limit of {JobMessages.Time(pauseLimit)} ({SettingRule.PauseLimitMs.Key})"
            );
        }
    }

    private async Task<int> CopyWhilePausedAsync(string tree, HotFiles? hot, CancellationToken cancel)
    {
        var frozen = await FrozenHome.PauseAsync(source, _files.CurrentList, cancel);
        try
        {
            await _files.MarkChangedAsync(tree, cancel);
            await (hot?.UpdateAsync(_files.Marked, cancel) ?? Task.CompletedTask);
            await PassOf(tree).RunAsync(isLive: false, TimeSpan.Zero, cancel);
        }
        catch
        {
            await frozen.AbandonAsync();
            throw;
        }

        return await frozen.ResumeAsync();
    }

    private CopyPass PassOf(string tree) =>
        new(
            driver,
            new HomeCopy(Rsync.Find("this node"), folder.TreeOf(tree))
            {
                IncludeFile = _files.IncludeFile,
                IdleTimeout = IdleTimeout,
            },
            progress,
            source
        );
}
