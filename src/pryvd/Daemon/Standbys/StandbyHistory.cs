using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;
using Pryvd.Agent.Storage;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

/// <summary>
/// Keeps a snapshot of the standby copy after each sync, if the file system lets copies share disk blocks.
/// <see cref="CopyPolicy"/> decides when to delete them.
/// </summary>
internal sealed class StandbyHistory(AgentContext context)
{
    /// <summary>
    /// How often a new snapshot is taken even if the data has not changed. Without this, all snapshots of unchanged data would
    /// eventually expire.
    /// </summary>
    private const long IdleIntervalMs = 3_600_000;

    /// <summary>A restore replays the project's database only up to the time of a snapshot, even if the files have not changed since.</summary>
    private const long DatabaseIdleIntervalMs = 30_000;

    /// <summary>
    /// The last snapshot of each standby copy that has not changed since that snapshot, by instance.
    /// </summary>
    private readonly ConcurrentDictionary<InstanceId, (long TimeMs, string Folder)> _upToDate = new();

    /// <summary>For each instance, the timestamp at which its last snapshot ended, and the wait until the next one.</summary>
    private readonly ConcurrentDictionary<InstanceId, (long Ended, TimeSpan Delay)> _delays = new();

    private readonly ConcurrentDictionary<InstanceId, string> _lastErrors = new();

    /// <summary>
    /// Saves a snapshot of the instance's standby copy. A failure raises an alert but leaves the standby copy intact. The caller
    /// must hold the instance's lock.
    /// </summary>
    /// <param name="hasChanged">False if the standby sync found no changed data and only updated the standby's timestamp.</param>
    public async Task RecordAsync(InstanceId instance, StandbyFolder standby, bool hasChanged, CancellationToken cancel)
    {
        if (hasChanged)
        {
            _upToDate.TryRemove(instance, out _);
        }

        // The alert of a failed snapshot stays until the next attempt.
        if (_delays.TryGetValue(instance, out var wait) && Stopwatch.GetElapsedTime(wait.Ended) < wait.Delay)
        {
            return;
        }

        var began = Stopwatch.GetTimestamp();
        var isContinuous = Standbys.IsContinuous(context.Session.Store.Read().State, instance.Component);
        try
        {
            if (standby.Complete is { } complete && IsDue(instance, complete.MomentMs))
            {
                await (
                    complete.IsMirrored
                        ? AddPointAsync(instance, standby, cancel)
                        : SnapshotAsync(instance, standby, complete, cancel)
                );
            }

            _lastErrors.TryRemove(instance, out _);
            context.Session.Problems.Set($"history {instance}", null);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            if (_lastErrors.GetValueOrDefault(instance) != failure.Message)
            {
                context.Session.Context.Logger.LogWarning(
                    "The snapshot history of {Instance} has a gap: {Reason}",
                    instance,
                    failure.Message
                );
            }

            _lastErrors[instance] = failure.Message;
            context.Session.Problems.Set(
                $"history {instance}",
                new NodeWarning(NodeWarningKind.HistoryFailed, $"{instance}") { Detail = failure.Message }
            );
        }

        _delays[instance] = (
            Stopwatch.GetTimestamp(),
            StandbySchedule.HistoryDelay(Stopwatch.GetElapsedTime(began), isContinuous)
        );
    }

    /// <summary>Returns the time of the oldest retained snapshot of the instance's data, or 0 if there is none.</summary>
    public long OldestMs(InstanceId instance) => SnapshotsOf(instance).Select(copy => copy.TimeMs).DefaultIfEmpty().Min();

    /// <summary>Returns a snapshot with all writes before the given time, or null.</summary>
    public DataCopy? FindSince(InstanceId instance, long timeMs) => SnapshotsOf(instance).Find(copy => copy.TimeMs >= timeMs);

    /// <summary>A folder that cannot be read counts as empty.</summary>
    private List<DataCopy> SnapshotsOf(InstanceId instance)
    {
        var paths = context.Self.Paths;
        var prefix = paths.Home(instance) + CopyPolicy.HistorySuffix;
        try
        {
            return
            [
                .. Directory
                    .EnumerateDirectories(Path.GetDirectoryName(prefix)!, $"{Path.GetFileName(prefix)}*")
                    .Select(folder => CopyCatalog.Classify(context.Self.Node, Path.GetRelativePath(paths.Homes, folder)))
                    .Where(copy => copy.Role == CopyRole.History),
            ];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private bool IsDue(InstanceId instance, long timeMs)
    {
        var state = context.Session.Store.Read().State;
        var idleMs = FrequentBackupSchedule.HasArchivedDatabase(state, instance.Component)
            ? DatabaseIdleIntervalMs
            : IdleIntervalMs;
        var isCovered =
            _upToDate.TryGetValue(instance, out var last) && timeMs - last.TimeMs < idleMs && Directory.Exists(last.Folder);
        return !isCovered && CopyPolicy.HistoryMs(state) > 0 && !CopyRetention.IsShortForHistory(context.Self.Paths);
    }

    private async Task AddPointAsync(InstanceId instance, StandbyFolder standby, CancellationToken cancel)
    {
        var unfinished = $"{standby.Work}/history";
        CopyStore.Delete(unfinished);
        var askedMs = context.Session.Time.NowMs;
        using var hold = await context.Receiver.HoldAsync(instance, cancel);
        await MirroredHistory.AddAsync(hold, unfinished, cancel);
        var (timeMs, latestMs) = (hold.Status.TimeMs, Math.Max(hold.Status.TimeMs, context.Session.Time.MaxNowMs));
        var folder = context.Self.Paths.History(instance, timeMs, latestMs);
        CopyStore.Rename(unfinished, folder);

        // A backup may have held the tree at an earlier state.
        if (hold.Status.IsUpToDate)
        {
            _upToDate[instance] = (askedMs, folder);
        }
    }

    /// <summary>
    /// Creates the snapshot folder. The folder gets its final name only after it is complete and flushed to disk.
    /// </summary>
    private async Task SnapshotAsync(InstanceId instance, StandbyFolder standby, CompleteCopy complete, CancellationToken cancel)
    {
        // The recorded time of a standby is the earliest time at which its data can have been read. The standby sync has just
        // ended, so the present is the latest such time.
        var latestMs = Math.Max(complete.MomentMs, context.Session.Time.MaxNowMs);
        var folder = context.Self.Paths.History(instance, complete.MomentMs, latestMs);
        var (tree, unfinished) = (standby.TreeOf(complete.Tree), $"{standby.Work}/history");
        await Task.Run(() => CopyStore.Delete(unfinished), cancel);
        if (!await SharedCopy.TryCreateAsync(context.Driver, tree, unfinished, cancel))
        {
            return;
        }

        if (HomeMarker.Read(unfinished) is not { } marker || marker != HomeMarker.Read(tree))
        {
            throw new IOException($"The snapshot of {tree} does not contain the standby's marker file.");
        }

        await Task.Run(() => DurableFile.FlushAll(unfinished), cancel);
        CopyStore.Rename(unfinished, folder);
        standby.ChecksumOf(complete.Tree, complete.Content)?.Write(folder);
        _upToDate[instance] = (complete.MomentMs, folder);
    }
}
