using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Data;
using Pryvd.Agent.Drivers;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>Has the standbys keep points of their history. <see cref="CopyPolicy"/> decides when to delete them.</summary>
internal sealed class StandbyHistory(StandbyContext context)
{
    /// <summary>Unchanged data gets a point this often, because all its points would expire otherwise.</summary>
    private const long IdleIntervalMs = 3_600_000;

    /// <summary>A restore replays the project's database only up to the time of a point, even if the files have not changed since.</summary>
    private const long DatabaseIdleIntervalMs = 30_000;

    private readonly ConcurrentDictionary<InstanceId, (string ContentId, HistoryPoint Point)> _newest = new();
    private readonly ConcurrentDictionary<InstanceId, string> _lastErrors = new();

    /// <summary>Keeps a point if one is due. A failure raises an alert, and leaves the standby intact.</summary>
    public async Task RecordAsync(InstanceId instance, IStandby standby, CancellationToken cancel)
    {
        try
        {
            var contentId = standby.ContentId;
            if (IsDue(instance, contentId, standby.ReadStatus()) && await standby.KeepPointAsync(cancel) is { } point)
            {
                _newest[instance] = (contentId, point);
            }

            _lastErrors.TryRemove(instance, out _);
            context.Session.Problems.Set($"history {instance}", null);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException)
        {
            if (_lastErrors.GetValueOrDefault(instance) != failure.Message)
            {
                context.Logger.LogWarning("The snapshot history of {Instance} has a gap: {Reason}", instance, failure.Message);
            }

            _lastErrors[instance] = failure.Message;
            context.Session.Problems.Set(
                $"history {instance}",
                new NodeWarning(NodeWarningKind.HistoryFailed, $"{instance}") { Detail = failure.Message }
            );
        }
    }

    /// <summary>Makes the next point due, even if the data has not changed.</summary>
    public void Forget(InstanceId instance)
    {
        _newest.TryRemove(instance, out _);
        _lastErrors.TryRemove(instance, out _);
    }

    /// <summary>Returns the time of the oldest point, or 0 if there is none.</summary>
    public long OldestMs(InstanceId instance) => PointsOf(instance).Select(copy => copy.TimeMs).DefaultIfEmpty().Min();

    /// <summary>Returns a point with all writes before the given time, or null.</summary>
    public DataCopy? FindSince(InstanceId instance, long timeMs) => PointsOf(instance).Find(copy => copy.TimeMs >= timeMs);

    /// <summary>A folder that cannot be read counts as empty.</summary>
    private List<DataCopy> PointsOf(InstanceId instance)
    {
        var prefix = context.Paths.Home(instance) + CopyPolicy.HistorySuffix;
        try
        {
            return
            [
                .. Directory
                    .EnumerateDirectories(Path.GetDirectoryName(prefix)!, $"{Path.GetFileName(prefix)}*")
                    .Select(folder => CopyCatalog.Classify(context.Node, Path.GetRelativePath(context.Paths.Homes, folder)))
                    .Where(copy => copy.Role == CopyRole.History),
            ];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private bool IsDue(InstanceId instance, string contentId, StandbyCopy status)
    {
        var state = context.State;
        var idleMs = FrequentBackupSchedule.HasArchivedDatabase(state, instance.Component)
            ? DatabaseIdleIntervalMs
            : IdleIntervalMs;
        var isCovered =
            _newest.TryGetValue(instance, out var last)
            && last.ContentId == contentId
            && status.SnapshotTimeMs - last.Point.TimeMs < idleMs
            && Directory.Exists(last.Point.Folder);
        return status.IsComplete
            && !isCovered
            && CopyPolicy.HistoryMs(state) > 0
            && (
                (context.Space.GivingUpHistory is { } grown && !grown.Contains(instance))
                || !CopyRetention.IsShortForHistory(context.Paths)
            );
    }
}
