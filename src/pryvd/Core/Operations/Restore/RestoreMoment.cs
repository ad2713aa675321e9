using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>
/// The newest moment for which all data of a project exists. A database with an archived log can return to any second, so the
/// copies of the other data decide.
/// </summary>
/// <param name="DatabasesMs">The time to which the databases are replayed. Null if one of them cannot return to it.</param>
/// <param name="FilesMs">The time at which the copies of the other data are chosen, or null for the requested time.</param>
/// <param name="RequestMs">The earliest time that a request can name to get this moment.</param>
/// <param name="DiscardedMs">How much newer some of the data could be if it were restored alone.</param>
internal sealed record RestoreMoment(long? DatabasesMs, long? FilesMs, long RequestMs, long DiscardedMs)
{
    /// <summary>Discarding more than this needs the user's decision. The archive also lags by up to this much.</summary>
    public const long ToleranceMs = 60_000;

    /// <summary>The times of backups are whole seconds.</summary>
    public const long ResolutionMs = 1_000;

    /// <param name="atMs">The requested time, or null for the newest data.</param>
    /// <param name="databases">The instances that archive a log; at least one.</param>
    /// <param name="files">The other instances with data.</param>
    /// <param name="choose">Returns the copy of an instance that a restore to a time would use.</param>
    /// <returns>Null if an instance has no copy at all.</returns>
    public static RestoreMoment? Find(
        long? atMs,
        IReadOnlyList<string> databases,
        IReadOnlyList<string> files,
        Func<string, long?, RestoreCandidate?> choose
    )
    {
        var alone = databases.Concat(files).ToDictionary(instance => instance, instance => choose(instance, atMs));
        if (alone.ContainsValue(null))
        {
            return null;
        }

        var logEndMs = databases.Min(instance => alone[instance]!.TimeMs);
        long? filesMs = Math.Min(atMs ?? long.MaxValue, logEndMs + ToleranceMs);
        if (files.Any(instance => choose(instance, filesMs) is null))
        {
            filesMs = null;
        }

        var copies = files.Select(instance => choose(instance, filesMs ?? atMs)!).ToList();
        var momentMs = copies.Select(copy => copy.TimeMs).Append(logEndMs).Min();
        var requestMs = copies.Select(copy => copy.LatestTimeMs).Append(momentMs).Max();
        var isReachable = databases.All(instance => choose(instance, momentMs)?.TimeMs > momentMs - ResolutionMs);
        var newestMs = alone.Values.Max(copy => copy!.TimeMs);
        return new RestoreMoment(isReachable ? momentMs : null, filesMs, requestMs, Math.Max(0, newestMs - requestMs));
    }
}
