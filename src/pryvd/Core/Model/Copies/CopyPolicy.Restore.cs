using Pryvd.Backup;

namespace Pryvd.Model.Copies;

/// <summary>Decides which copy or backup is restored, and which backups a restore could not do without.</summary>
public static partial class CopyPolicy
{
    /// <summary>A backup dated further in the future was made with a wrong clock, and is chosen last.</summary>
    private const long MaxClockSkewMs = 3_600_000;

    /// <summary>Chooses among the backups of one subject, with their archived logs, and its copies on nodes.</summary>
    /// <param name="ownCluster">The name under which this cluster stores backups, or null outside a cluster.</param>
    public static RestoreChoice ChooseForRestore(
        IReadOnlyList<StoredBackup> backups,
        string? ownCluster,
        IEnumerable<RestoreCandidate> onNodes,
        RestoreQuery query
    )
    {
        var points = backups.Select(backup => query.ReplaysLog ? RecoveryPoint.RollForward(backup, query.AtMs) : backup).ToList();
        var choice = ChooseForRestore([.. onNodes, .. points.Select(point => RestoreCandidate.From(point, ownCluster))], query);
        choice = choice with { Backup = points.Find(point => point.Id == choice.Copy?.Id) };
        if (query.LastRestore is not { } last || !IsUndoneBy(last, choice, query))
        {
            return choice;
        }

        var restored = ChooseForRestore(
            backups,
            ownCluster,
            [],
            new RestoreQuery(query.NowMs, last.From.UntilMs, last.From.Backup)
        );
        if (restored.Copy is null)
        {
            return choice;
        }

        return restored.Copy.Id == choice.Copy!.Id
            ? restored
            : restored with
            {
                Codes = [.. restored.Codes, RestoreCodes.NewerReplaced],
            };
    }

    /// <summary>Returns the next older backup whose log leads to the same point, for a database that does not start.</summary>
    internal static StoredBackup? ChooseEarlierBase(IReadOnlyList<StoredBackup> backups, RecoveryPoint point, long nowMs)
    {
        if (backups.FirstOrDefault(item => item.Id.StartsWith(point.Backup, StringComparison.Ordinal)) is not { } failed)
        {
            return null;
        }

        var earlier = backups.Where(item =>
            (item.Cluster, item.Series) == (failed.Cluster, failed.Series)
            && item.Time < failed.Time
            && item.LogUntil?.ToUnixTimeMilliseconds() >= point.UntilMs
        );
        return ChooseForRestore([.. earlier], failed.Cluster, [], new RestoreQuery(nowMs, point.UntilMs)).Backup;
    }

    /// <summary>The time of a backup is rounded down, so one from just after a restore needs a closer look.</summary>
    private static bool IsUndoneBy(PastRestore restore, RestoreChoice choice, RestoreQuery query)
    {
        var fractionMs = choice.Backup is { } backup && RecoveryPoint.Parse(backup.Id).UntilMs is null ? backup.Millisecond : 0;
        return choice.Codes.Contains(RestoreCodes.Replaced)
            && choice.Copy!.TimeMs + fractionMs <= restore.AtMs
            && restore.AtMs <= (query.AtMs ?? long.MaxValue);
    }

    /// <summary>
    /// Chooses the newest copy without a write from after the requested time. Data that was replaced is chosen only if nothing
    /// else matches, and another cluster's only if this cluster has none. An incomplete or inconsistent backup needs its id, and
    /// that of another project with the same name needs its id or a time of that project.
    /// </summary>
    /// <param name="candidates">The copies of one instance, one user or the cluster state.</param>
    public static RestoreChoice ChooseForRestore(IReadOnlyList<RestoreCandidate> candidates, RestoreQuery query)
    {
        var (atMs, latestMs) = (query.AtMs ?? long.MaxValue, query.NowMs + MaxClockSkewMs);
        var own = candidates.Where(copy => copy is { OtherCluster: "", IsOfOtherLife: false }).ToList();
        var eligible =
            query.Id.Length > 0
                ? candidates.Where(copy => copy.Id.StartsWith(query.Id, StringComparison.Ordinal))
                : candidates.Where(copy => copy.IsComplete && (copy.OtherCluster.Length == 0 || own.Count == 0));
        var inTime = eligible.Where(copy => copy.LatestTimeMs <= atMs).ToList();
        var matches = inTime.FindAll(copy => !copy.IsOfOtherLife || query.Id.Length > 0 || query.PredatesProject);
        if (matches.Count == 0)
        {
            return new RestoreChoice(null, [inTime.Count > 0 ? RestoreCodes.OnlyPurged : RestoreCodes.NoCopy]);
        }

        var skipped = matches.FindAll(copy => !copy.IsConsistent && query.Id.Length == 0);
        matches.RemoveAll(skipped.Contains);
        if (matches.Count == 0)
        {
            return new RestoreChoice(null, [RestoreCodes.Inconsistent]);
        }

        if (matches.Exists(copy => copy.OtherCluster != matches[0].OtherCluster))
        {
            return new RestoreChoice(null, [RestoreCodes.SeveralClusters]);
        }

        var recordedMs = own.Select(copy => copy.ReplacedMs).Where(ms => ms <= latestMs);
        var replacedMs = query.ReplacedMs.Concat(recordedMs).Where(ms => ms <= atMs).DefaultIfEmpty().Max();
        bool IsReplaced(RestoreCandidate copy) => copy.TimeMs <= replacedMs && copy.ReplacedMs < replacedMs;
        var chosen = matches.MaxBy(copy =>
            (!copy.IsOfOtherLife, !IsReplaced(copy), copy.IsConsistent, copy.TimeMs <= latestMs, copy.TimeMs)
        )!;
        (bool Applies, string Code)[] warnings =
        [
            (!chosen.IsComplete, RestoreCodes.Incomplete),
            (!chosen.IsConsistent, RestoreCodes.Inconsistent),
            (chosen.OtherCluster.Length > 0, RestoreCodes.OtherCluster),
            (chosen.IsOfOtherLife, RestoreCodes.Purged),
            (query.Id.Length == 0 && IsReplaced(chosen), RestoreCodes.Replaced),
            (skipped.Exists(copy => copy.TimeMs >= chosen.TimeMs), RestoreCodes.NewerInconsistent),
        ];
        return new RestoreChoice(chosen, [.. warnings.Where(item => item.Applies).Select(item => item.Code)]);
    }

    /// <summary>Returns the backups with the best data of each subject: the one that a restore chooses, and the newest complete one.</summary>
    /// <param name="backups">The backups of one cluster.</param>
    public static IEnumerable<StoredBackup> LastGoodBackups(IEnumerable<StoredBackup> backups, long nowMs) =>
        backups
            .Where(backup => backup is { IsIncomplete: false, IsOfOtherLife: false })
            .GroupBy(backup => backup.Subject)
            .SelectMany(series =>
            {
                var candidates = series.Select(backup => RestoreCandidate.From(backup, backup.Cluster)).ToList();
                var chosen = ChooseForRestore(candidates, new RestoreQuery(nowMs, AtMs: null)).Copy;
                var newest = series.Max(backup => backup.Time);
                return series.Where(backup => backup.Id == chosen?.Id || backup.Time == newest);
            });
}
