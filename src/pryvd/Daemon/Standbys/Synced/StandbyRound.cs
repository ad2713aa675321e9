using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Hosting;
using Pryvd.Model.Copies;
using Pryvd.Snapshots;

namespace Pryvd.Operations.Work;

/// <summary>
/// Syncs a standby copy once: receives a snapshot of the instance's data and records it as the current standby copy.
/// </summary>
/// <param name="driver">Runs the commands. If null, they run as children of this daemon.</param>
/// <param name="source">The node that stores the instance's data.</param>
/// <param name="clock">Returns the cluster time in milliseconds.</param>
internal sealed class StandbyRound(IDriver? driver, StandbyFolder folder, IHomeSource source, Func<long> clock)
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

    /// <summary>Whether the previous copy is set aside if the instance has deleted most of its data.</summary>
    public bool KeepsDeletedData { get; init; }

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
            ReportWarning($"the project's data was replaced; the previous content of its standby is kept in {aside} for a day");
        }

        var (tree, previous) = (folder.Next, folder.Complete);
        var complete = await new StandbySpace(folder, source).RunAsync(tree, () => UpdateAsync(tree, cancel), cancel);
        var stamped = complete with { Lineage = History.Lineage, Term = History.StandbyTerm };
        folder.MarkComplete(stamped);
        if (previous is null)
        {
            // Every block of a first copy has just been read back.
            new ScrubRecord(VerifiedMs: clock()).Write(folder);
        }
        else if (previous.Tree != stamped.Tree)
        {
            await Task.Run(() => KeepIfBetter(previous, stamped), cancel);
        }

        return stamped;
    }

    private async Task<CompleteCopy> UpdateAsync(string tree, CancellationToken cancel)
    {
        var (startedAt, previous) = (clock(), folder.Complete);
        var receiver = Process.ReceiveStandby(folder.Path, tree, IsForced);
        var result = await new SnapshotTransfer(driver, source, StandbyStream.Snapshot).RunAsync(receiver, folder.Path, cancel);
        var received = ReceivedSnapshot.Parse(result) ?? throw new WorkException($"the receiving process failed: {result}");
        if (received.WasDamaged)
        {
            const string finding = "the standby had changed on the disk, and was repaired from the live data. Check that disk";
            new DamageRecord(finding, clock()).Write(folder);
            ReportWarning(finding);
        }

        // The sending process started after this sync began. The snapshot therefore contains every write that was acknowledged
        // before the sync began.
        var snapshotTime = Math.Min(clock(), startedAt + received.Timing.AfterMs);
        var current = received.IsNew || previous is null ? tree : previous.Tree;
        return new CompleteCopy(current, snapshotTime, received.Timing.PausedMs) { Content = received.Content };
    }

    /// <summary>Sets the previous copy aside if the new one may be the worse of the two.</summary>
    private void KeepIfBetter(CompleteCopy previous, CompleteCopy current)
    {
        var scrub = ScrubRecord.Read(folder);
        var hasShrunk =
            previous.Content is { } before && previous.Lineage == current.Lineage && current.Content!.HasShrunkFrom(before);
        if (scrub.HasDiverged)
        {
            Keep(CopyReason.Diverged, CopyPolicy.DivergedRetentionMs, "the data changed on the disk without a write");
            (scrub with { HasDiverged = false }).Write(folder);
        }
        else if (hasShrunk && KeepsDeletedData)
        {
            Keep(CopyReason.Shrunk, CopyPolicy.DefaultRetentionMs, "more than half of the data was deleted");
        }

        void Keep(CopyReason reason, long retentionMs, string cause)
        {
            // Without shared blocks, the next sync needs space for a new tree.
            var needed = Reflinks.AreSupported(folder.Path) ? 0 : DirectoryTree.Size(folder.TreeOf(current.Tree));
            if (new DataDisk(folder.Path).AvailableFreeSpace < needed + FreeSpaceGuard.MinFreeBytes)
            {
                ReportWarning($"{cause}, but there is no space to keep the previous standby");
            }
            else if (folder.Retire(previous, new RetentionTerms(reason, clock() + retentionMs, previous.MomentMs)) is { } aside)
            {
                ReportWarning($"{cause}; the previous standby is kept in {aside}");
            }
        }
    }
}
