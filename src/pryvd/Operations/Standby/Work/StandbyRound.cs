using System.Diagnostics;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// One standby round. It synchronizes a tree of the standby with the home, first while the instance runs and then during a short
/// pause. Changes are detected by each file's change time (ctime), which no program can set.
/// </summary>
/// <param name="driver">Runs the commands. If null, they run as children of this daemon.</param>
/// <param name="source">The node that has the home.</param>
/// <param name="clock">Returns the cluster time in milliseconds.</param>
/// <param name="pauseLimit">Maximum time for which the instance may be paused.</param>
internal sealed class StandbyRound(
    IDriver? driver,
    StandbyFolder folder,
    IHomeSource source,
    CopyProgress progress,
    Func<long> clock,
    TimeSpan pauseLimit
)
{
    /// <summary>
    /// Maximum number of passes while the instance runs. Passes are repeated until one takes less than <see cref="TargetPassTime"/>, so
    /// that little is left for the pause.
    /// </summary>
    private const int MaxLivePasses = 6;

    /// <summary>Maximum number of attempts to copy a home with many files while it is idle.</summary>
    private const int MaxIdleAttempts = 3;

    private static readonly TimeSpan TargetPassTime = TimeSpan.FromSeconds(2);

    /// <summary>Short, because the next round retries a lost connection anyway.</summary>
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A pass that is silent for this long is restarted. Rsync may have opened a named pipe that replaced a file and has no
    /// writer.
    /// </summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Extra time for the other node to report its result.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(1);

    private readonly StandbyChangeTracker _files = new(driver, folder, source);

    public Action<string> ReportWarning { get; init; } = _ => { };

    /// <summary>Whether the other tree becomes the complete one even if nothing has changed.</summary>
    public bool IsForced { get; init; }

    /// <summary>The instance's history, read before the round begins. The copy is stamped with its lineage and term.</summary>
    public DataHistory History { get; init; } = DataHistory.None;

    /// <summary>Minimum size in bytes of a file that counts as large.</summary>
    public long MinHotFileBytes { get; init; } = HotFiles.MinFileBytes;

    /// <summary>A home has many files if its list has at least this many bytes, which is about fifty thousand files.</summary>
    public long LargeListBytes { get; init; } = 4 << 20;

    /// <returns>The complete tree after the round.</returns>
    /// <exception cref="WorkException">The round failed. The previous copy is still complete.</exception>
    /// <exception cref="IOException">A disk operation failed. The previous copy is still complete.</exception>
    public async Task<CompleteCopy> RunAsync(CancellationToken cancel)
    {
        await Task.Run(folder.Create, cancel);
        var startedAt = clock();
        await _files.ListAsync(cancel);
        if (!IsForced && folder.Complete is { } complete && _files.MatchesTree(complete.Tree))
        {
            // Nothing has changed, so the tree matches the home at the time when the listing started.
            return Record(complete with { MomentMs = startedAt, HeldMs = 0 });
        }

        if (
            await Task.Run(
                () =>
                    folder.MoveReplacedAside(
                        DateTimeOffset.FromUnixTimeMilliseconds(startedAt + CopyPolicy.DefaultRetentionMs),
                        CopySpaceCheck.HasSpaceForCopy
                    ),
                cancel
            ) is
            { } aside
        )
        {
            ReportWarning($"the instance's data was replaced; the previous content of its standby is kept in {aside} for a day");
        }

        var tree = folder.Next;
        return await new StandbySpace(folder, source).RunAsync(tree, () => UpdateAsync(tree, cancel), cancel);
    }

    private async Task<CompleteCopy> UpdateAsync(string tree, CancellationToken cancel)
    {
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
    /// Listing very many files takes longer than an instance may be paused, but such a home is usually idle. If the lists before
    /// and after a copy are equal, nothing changed in between, so the copy is a consistent snapshot without a pause.
    /// </summary>
    /// <returns>Null if the home has few files or was not idle.</returns>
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
        return Record(complete);
    }

    /// <summary>
    /// Every write that was acknowledged before the snapshot time is in the copy, because the pause starts after that time.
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

    private CompleteCopy Record(CompleteCopy complete)
    {
        var stamped = complete with { Lineage = History.Lineage, Term = History.StandbyTerm };
        folder.MarkComplete(stamped);
        return stamped;
    }
}
