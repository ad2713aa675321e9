using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Copies;

/// <content>Decides how long the snapshots of earlier standby rounds are kept.</content>
public static partial class CopyPolicy
{
    /// <summary>
    /// In the folder name of an older standby snapshot, this text separates the instance id from the timestamp.
    /// </summary>
    public const string HistorySuffix = ".history-";

    /// <summary>
    /// The newest snapshots of a standby copy are all kept, up to this number. Older ones are thinned to one per minute, so that
    /// frequent syncs do not fill the disk.
    /// </summary>
    private const int MaxDenseRounds = 120;

    private const long MsPerMinute = 60_000;
    private const long MinHistoryFreeBytes = 512L << 20;
    private const long MaxHistoryFreeBytes = 20L << 30;

    /// <summary>
    /// When disk space is low, each cleanup deletes the oldest tenth of the snapshots kept from earlier standby syncs.
    /// </summary>
    private const int ShortageDivisor = 10;

    /// <summary>An operator needs time to find out which of two differing copies is right.</summary>
    internal const long DivergedRetentionMs = 7 * DefaultRetentionMs;

    /// <summary>Time for an instance that has destroyed its data to be recognized as failing.</summary>
    private const long MinSafetyCopyMs = 10 * MsPerMinute;

    /// <summary>Whether this copy was set aside because the newer data looked wrong, or could become so.</summary>
    public static bool IsSafetyCopy(DataCopy copy) =>
        copy is { Role: CopyRole.Retired, Reason: CopyReason.Shrunk or CopyReason.Diverged or CopyReason.BeforeDeploy };

    /// <summary>Whether this is the copy that a <see cref="RestorePoint"/> with that time stands for.</summary>
    public static bool IsRestorePoint(DataCopy copy, long timeMs) =>
        copy is { Role: CopyRole.History } or { Role: CopyRole.Retired, Reason: CopyReason.BeforeDeploy }
        && Math.Max(copy.TimeMs, copy.LatestTimeMs) == timeMs;

    /// <summary>Returns how long older snapshots of a standby copy are kept, in milliseconds, or 0 if none are kept.</summary>
    public static long HistoryMs(ClusterState state) => SettingRule.StandbyHistoryHours.Read(state.Vars) * MsPerHour;

    /// <summary>
    /// Returns true if disk space is so low that snapshots of earlier standby syncs must be deleted. The threshold is a tenth of
    /// the disk's size, clamped to a fixed minimum and maximum.
    /// </summary>
    public static bool IsShortForHistory(long freeBytes, long totalBytes) =>
        freeBytes < Math.Clamp(totalBytes / 10, MinHistoryFreeBytes, MaxHistoryFreeBytes);

    /// <summary>
    /// Sets the expiry time of each old snapshot in the list. The expiry depends on the snapshots taken before and after it.
    /// </summary>
    public static IReadOnlyList<DataCopy> WithHistoryExpiry(IReadOnlyList<DataCopy> copies, ClusterState state)
    {
        var expiries = HistoryExpiries(copies, state);
        return
        [
            .. copies.Select(copy => expiries.TryGetValue(copy, out var expiresMs) ? copy with { ExpiresMs = expiresMs } : copy),
        ];
    }

    private static Dictionary<DataCopy, long> HistoryExpiries(IEnumerable<DataCopy> copies, ClusterState state)
    {
        var expiries = new Dictionary<DataCopy, long>();
        var historyMs = HistoryMs(state);

        // Damaged snapshots are thinned separately, so that none takes the place of a good one.
        var series = copies
            .Where(copy => copy.Role == CopyRole.History)
            .GroupBy(copy => (copy.Node, copy.Instance, copy.IsDamaged));
        foreach (var history in series)
        {
            var oldestFirst = history.OrderBy(copy => copy.TimeMs).ToList();
            for (var index = 0; index < oldestFirst.Count; index++)
            {
                expiries[oldestFirst[index]] = HistoryExpiry(oldestFirst, index, historyMs);
            }

            // The last snapshot before each deploy is its restore point, which is not thinned.
            var versions = state.Running.Versions.ForComponent(history.Key.Instance?.Component ?? "");
            foreach (var timeMs in versions.SelectMany(version => new[] { version.TimeMs, version.EndedMs }))
            {
                if (oldestFirst.FindLast(copy => Math.Max(copy.TimeMs, copy.LatestTimeMs) <= timeMs) is { } point)
                {
                    expiries[point] = point.TimeMs + historyMs;
                }
            }

            foreach (var point in oldestFirst.Where(copy => copy.Reason == CopyReason.Replaced))
            {
                expiries[point] = point.TimeMs + Math.Max(historyMs, DefaultRetentionMs);
            }

            // Data that differs again and again keeps only its oldest such point and the two newest.
            var diverged = oldestFirst.FindAll(copy => copy.Reason == CopyReason.Diverged);
            foreach (var point in diverged.Take(1).Union(diverged.TakeLast(2)))
            {
                expiries[point] = Math.Max(point.TimeMs, point.LatestTimeMs) + Math.Max(historyMs, DivergedRetentionMs);
            }
        }

        return expiries;
    }

    /// <summary>
    /// Returns when an older standby snapshot expires. The newest snapshot and the first one of each hour are kept for the whole
    /// retention period. Any other snapshot is kept for up to an hour after the next one, so that data can be restored to a time
    /// between the two.
    /// </summary>
    private static long HistoryExpiry(List<DataCopy> oldestFirst, int index, long historyMs)
    {
        var timeMs = oldestFirst[index].TimeMs;
        bool IsFirstOf(long periodMs) => index == 0 || oldestFirst[index - 1].TimeMs / periodMs != timeMs / periodMs;
        if (IsFirstOf(MsPerHour) || index == oldestFirst.Count - 1)
        {
            return timeMs + historyMs;
        }

        var nextMs = oldestFirst[index + 1].TimeMs;
        var isDense = oldestFirst.Count - index <= MaxDenseRounds;
        return Math.Min(timeMs + historyMs, isDense || IsFirstOf(MsPerMinute) ? nextMs + MsPerHour : nextMs);
    }

    /// <summary>Returns the older standby snapshots on one node that are due for deletion.</summary>
    private static IEnumerable<DataCopy> ObsoleteHistory(
        IReadOnlyList<DataCopy> copies,
        RetentionContext context,
        Predicate<DataCopy> givesWay
    )
    {
        var state = context.State;
        var expiries = HistoryExpiries(copies.Where(copy => !IsCopyPurged(state, copy)), state);
        var deletable = expiries
            .Keys.GroupBy(copy => copy.Instance)
            .SelectMany(history => DeletableHistory([.. history.OrderBy(copy => copy.TimeMs)], copies, context))
            .OrderBy(copy => copy.Reason is CopyReason.Diverged or CopyReason.Replaced)
            .ThenBy(copy => copy.TimeMs)
            .ToList();
        var obsolete = deletable.Where(copy =>
            HasHistoryExpired(expiries[copy], context)
            || (HistoryMs(state) == 0 && copy.Reason is not (CopyReason.Diverged or CopyReason.Replaced))
            || DataResidency.Excludes(state, copy.Instance!.Value, copy.Node)
        );
        var yielding = deletable.FindAll(givesWay);
        return obsolete.Union(yielding.Take(1 + (yielding.Count / ShortageDivisor)));
    }

    /// <summary>
    /// Data that shrinks often must not fill the disk. An instance keeps its oldest safety copy, the two newest and its last restore
    /// point, which give way like history when space is short.
    /// </summary>
    private static IEnumerable<DataCopy> SurplusSafetyCopies(
        IReadOnlyList<DataCopy> copies,
        RetentionContext context,
        Predicate<DataCopy> givesWay
    )
    {
        foreach (var series in copies.Where(IsSafetyCopy).GroupBy(copy => copy.Instance))
        {
            var oldestFirst = series.OrderBy(copy => copy.TimeMs).ToList();
            var yields = givesWay(oldestFirst[0]) && !MayBeNeeded(oldestFirst[0], context);
            var pointMs = RollbackDataOf(context.State, series.Key!.Value)?.Copy?.SnapshotTimeMs ?? -1;
            var surplus = oldestFirst
                .Skip(1)
                .SkipLast(2)
                .Where(copy => !IsRestorePoint(copy, pointMs))
                .Union(oldestFirst.Where(copy => yields && context.NowMs - copy.TimeMs > MinSafetyCopyMs));
            foreach (var copy in surplus.Intersect(DeletableHistory(oldestFirst, copies, context)))
            {
                yield return copy;
            }
        }
    }

    /// <summary>
    /// Returns the old snapshots of an instance that may be deleted. Returns none while a restore or clone job may be reading
    /// them. Keeps the newest if it may be a failed instance's last good copy.
    /// </summary>
    private static IEnumerable<DataCopy> DeletableHistory(
        List<DataCopy> oldestFirst,
        IReadOnlyList<DataCopy> copies,
        RetentionContext context
    )
    {
        var instance = oldestFirst[0].Instance!.Value;
        var mayReturn =
            context.State.Running.Components.GetValueOrDefault(instance.Component)?.Update.Failure == FailureStage.Inspecting;
        if (
            mayReturn
            || IsBeingCloned(context.State, instance)
            || OpenJobsOn(context.State, instance).Any(job => job.Kind == RestoreKind)
        )
        {
            return [];
        }

        var home = copies.FirstOrDefault(copy => copy.Instance == instance && copy.Role == CopyRole.Home);
        var newest = oldestFirst.FindLast(copy => !copy.IsDamaged) ?? oldestFirst[^1];
        return MayBeNeeded(newest, context with { LocalHome = home }) ? oldestFirst.Where(copy => copy != newest) : oldestFirst;
    }

    /// <summary>
    /// Returns true if an old snapshot has expired. One that expired while the node was down, or through a clock jump, is kept
    /// for one more hour.
    /// </summary>
    private static bool HasHistoryExpired(long expiresMs, RetentionContext context)
    {
        var isLate = expiresMs < context.RunningSinceMs && context.NowMs - expiresMs > MsPerHour;
        return (isLate ? context.RunningSinceMs + MsPerHour : expiresMs) < context.NowMs;
    }

    private static bool IsBeingCloned(ClusterState state, InstanceId instance) =>
        state.Jobs.Values.Any(job => job.IsOpen && job.Get(Job.CloneOf) == instance.Component);
}
