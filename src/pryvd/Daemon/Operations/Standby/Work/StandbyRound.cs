using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// Syncs a standby copy once: receives a snapshot of the instance's data and records it as the current standby copy.
/// </summary>
/// <param name="driver">Runs the commands. If null, they run as children of this daemon.</param>
/// <param name="source">The node that stores the instance's data.</param>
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
    public Action<string> ReportWarning { get; init; } = _ => { };

    /// <summary>Whether to write a new standby copy even if no files have changed.</summary>
    public bool IsForced { get; init; }

    /// <summary>
    /// When the instance's data was last replaced, and when this node was chosen to hold its standby copy. Read before the sync
    /// and saved with the copy, so that an outdated copy can be recognized.
    /// </summary>
    public DataHistory History { get; init; } = DataHistory.None;

    public SnapshotProcess Process { get; init; } = SnapshotProcess.Own;

    /// <inheritdoc cref="RsyncRound.MinHotFileBytes"/>
    public long MinHotFileBytes { get; init; } = HotFiles.MinFileBytes;

    /// <inheritdoc cref="RsyncRound.LargeListBytes"/>
    public long LargeListBytes { get; init; } = 4 << 20;

    /// <summary>Brings the standby copy of the instance's data up to date.</summary>
    /// <returns>The folder that now holds the complete copy.</returns>
    /// <exception cref="WorkException">The refresh failed. The previous standby is still complete.</exception>
    /// <exception cref="IOException">A disk operation failed. The previous standby copy is still intact.</exception>
    public async Task<CompleteCopy> RunAsync(CancellationToken cancel)
    {
        await Task.Run(folder.Create, cancel);
        var until = DateTimeOffset.FromUnixTimeMilliseconds(clock() + CopyPolicy.DefaultRetentionMs);
        if (await Task.Run(() => folder.MoveReplacedAside(until, CopySpaceCheck.HasSpaceForCopy), cancel) is { } aside)
        {
            ReportWarning($"the instance's data was replaced; the previous content of its standby is kept in {aside} for a day");
        }

        var tree = folder.Next;
        var complete = await new StandbySpace(folder, source).RunAsync(tree, () => UpdateAsync(tree, cancel), cancel);
        var stamped = complete with { Lineage = History.Lineage, Term = History.StandbyTerm };
        folder.MarkComplete(stamped);
        return stamped;
    }

    private async Task<CompleteCopy> UpdateAsync(string tree, CancellationToken cancel)
    {
        var (startedAt, previous) = (clock(), folder.Complete);
        var receiver = Process.ReceiveStandby(folder, tree, IsForced);
        var transfer = new SnapshotTransfer(driver, source, StandbyStream.Snapshot);
        if (await transfer.RunAsync(receiver, folder.Path, cancel) is not { } result)
        {
            var rsync = new RsyncRound(driver, folder, source, progress, clock, pauseLimit)
            {
                IsForced = IsForced,
                MinHotFileBytes = MinHotFileBytes,
                LargeListBytes = LargeListBytes,
            };
            return await rsync.RunAsync(tree, cancel);
        }

        // The sending process started after this sync began. The snapshot therefore contains every write that was acknowledged
        // before the sync began.
        var received = ReceivedSnapshot.Parse(result) ?? throw new WorkException($"the receiving process failed: {result}");
        var snapshotTime = Math.Min(clock(), startedAt + received.Timing.AfterMs);
        return received.IsNew || previous is null
            ? new CompleteCopy(tree, snapshotTime, received.Timing.PausedMs)
            : previous with
            {
                MomentMs = snapshotTime,
                HeldMs = received.Timing.PausedMs,
            };
    }
}
