using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Model.Copies;

/// <content>Decides how long the snapshots of earlier standby rounds are kept.</content>
public static partial class CopyPolicy
{
    /// <summary>The separator between the instance id and the time in the name of a history folder.</summary>
    public const string HistorySuffix = ".history-";

    /// <summary>
    /// Beyond this many newest rounds only one per minute is kept, which bounds the history of short intervals.
    /// </summary>
    private const int MaxDenseRounds = 120;

    private const long MsPerMinute = 60_000;
    private const long MinHistoryFreeBytes = 512L << 20;
    private const long MaxHistoryFreeBytes = 20L << 30;

    /// <summary>While the disk is short, each pass deletes one in this many snapshots.</summary>
    private const int ShortageDivisor = 10;

    /// <summary>Returns how far back the history of an instance reaches, or 0 if no history is kept.</summary>
    public static long HistoryMs(ClusterState state) => SettingRule.StandbyHistoryHours.Read(state.Vars) * MsPerHour;

    /// <summary>
    /// Returns true if history must give way to other data. A tenth of the disk stays free, within fixed limits.
    /// </summary>
    public static bool IsShortForHistory(long freeBytes, long totalBytes) =>
        freeBytes < Math.Clamp(totalBytes / 10, MinHistoryFreeBytes, MaxHistoryFreeBytes);

    /// <summary>Returns the copies with the expiry of each history snapshot filled in, which depends on its neighbours.</summary>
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
        foreach (var history in copies.Where(copy => copy.Role == CopyRole.History).GroupBy(copy => (copy.Node, copy.Instance)))
        {
            var oldestFirst = history.OrderBy(copy => copy.TimeMs).ToList();
            for (var index = 0; index < oldestFirst.Count; index++)
            {
                expiries[oldestFirst[index]] = HistoryExpiry(oldestFirst, index, historyMs);
            }
        }

        return expiries;
    }

    /// <summary>
    /// The first snapshot of each hour is kept for the whole period. Any other is kept for an hour after the next one was taken,
    /// because it has the data of every moment until then.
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

    /// <summary>Returns the history snapshots on one node that are due for deletion.</summary>
    private static IEnumerable<DataCopy> ObsoleteHistory(
        IReadOnlyList<DataCopy> copies,
        RetentionContext context,
        bool isDiskShort
    )
    {
        var state = context.State;
        var expiries = HistoryExpiries(copies.Where(copy => !IsCopyPurged(state, copy)), state);
        var deletable = expiries
            .Keys.GroupBy(copy => copy.Instance)
            .SelectMany(history => DeletableHistory([.. history.OrderBy(copy => copy.TimeMs)], copies, context))
            .OrderBy(copy => copy.TimeMs)
            .ToList();
        var obsolete = deletable.Where(copy =>
            HasHistoryExpired(expiries[copy], context) || DataResidency.Excludes(state, copy.Instance!.Value, copy.Node)
        );
        return isDiskShort ? obsolete.Union(deletable.Take(1 + (deletable.Count / ShortageDivisor))) : obsolete;
    }

    /// <summary>
    /// A job may be reading any snapshot, and the newest may be the last good copy of an instance that has failed.
    /// </summary>
    private static IEnumerable<DataCopy> DeletableHistory(
        List<DataCopy> oldestFirst,
        IReadOnlyList<DataCopy> copies,
        RetentionContext context
    )
    {
        var instance = oldestFirst[0].Instance!.Value;
        if (IsBeingCloned(context.State, instance) || OpenJobsOn(context.State, instance).Any(job => job.Kind == RestoreKind))
        {
            return [];
        }

        var home = copies.FirstOrDefault(copy => copy.Instance == instance && copy.Role == CopyRole.Home);
        return MayBeNeeded(oldestFirst[^1], context with { LocalHome = home }) ? oldestFirst.SkipLast(1) : oldestFirst;
    }

    /// <summary>A snapshot that expired during an outage or through a jump of the clock gets another hour.</summary>
    private static bool HasHistoryExpired(long expiresMs, RetentionContext context)
    {
        var isLate = expiresMs < context.RunningSinceMs && context.NowMs - expiresMs > MsPerHour;
        return (isLate ? context.RunningSinceMs + MsPerHour : expiresMs) < context.NowMs || HistoryMs(context.State) == 0;
    }

    private static bool IsBeingCloned(ClusterState state, InstanceId instance) =>
        state.Jobs.Values.Any(job => job.IsOpen && job.Get(Job.CloneOf) == instance.Component);
}
