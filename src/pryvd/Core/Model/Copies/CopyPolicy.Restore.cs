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
        if (query.RestoredFrom.Length == 0 || !IsReplaced(choice, query))
        {
            return choice;
        }

        var (id, untilMs) = RecoveryPoint.Parse(query.RestoredFrom);
        var restored = ChooseForRestore(backups, ownCluster, [], new RestoreQuery(query.NowMs, untilMs, id));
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

    /// <summary>The time of a backup is rounded down, so one from just after a restore needs a closer look.</summary>
    private static bool IsReplaced(RestoreChoice choice, RestoreQuery query)
    {
        var fractionMs = choice.Backup is { } backup && RecoveryPoint.Parse(backup.Id).UntilMs is null ? backup.Millisecond : 0;
        return choice.Codes.Contains(RestoreCodes.Replaced) && choice.Copy!.TimeMs + fractionMs <= query.ReplacedMs.Max();
    }

    /// <summary>
    /// Chooses the newest consistent copy without a write from after the requested time. An inconsistent backup is chosen only if
    /// nothing else matches, another cluster's only if this cluster has none, and an incomplete one only by its id.
    /// </summary>
    /// <param name="candidates">The copies of one instance, one user or the cluster state.</param>
    public static RestoreChoice ChooseForRestore(IReadOnlyList<RestoreCandidate> candidates, RestoreQuery query)
    {
        var atMs = query.AtMs ?? long.MaxValue;
        var hasOwn = candidates.Any(copy => copy.OtherCluster.Length == 0);
        var eligible =
            query.Id.Length > 0
                ? candidates.Where(copy => copy.Id.StartsWith(query.Id, StringComparison.Ordinal))
                : candidates.Where(copy => copy.IsComplete && (copy.OtherCluster.Length == 0 || !hasOwn));
        var matches = eligible.Where(copy => copy.LatestTimeMs <= atMs).ToList();
        if (matches.Count == 0)
        {
            return new RestoreChoice(null, [RestoreCodes.NoCopy]);
        }

        if (matches.Exists(copy => copy.OtherCluster != matches[0].OtherCluster))
        {
            return new RestoreChoice(null, [RestoreCodes.SeveralClusters]);
        }

        var chosen = matches.MaxBy(copy => (copy.IsConsistent, copy.TimeMs <= query.NowMs + MaxClockSkewMs, copy.TimeMs))!;
        (bool Applies, string Code)[] warnings =
        [
            (!chosen.IsComplete, RestoreCodes.Incomplete),
            (!chosen.IsConsistent, RestoreCodes.Inconsistent),
            (chosen.OtherCluster.Length > 0, RestoreCodes.OtherCluster),
            (query.Id.Length == 0 && query.ReplacedMs.Any(ms => chosen.TimeMs <= ms && ms <= atMs), RestoreCodes.Replaced),
            (matches.Exists(copy => !copy.IsConsistent && copy.TimeMs > chosen.TimeMs), RestoreCodes.NewerInconsistent),
        ];
        return new RestoreChoice(chosen, [.. warnings.Where(item => item.Applies).Select(item => item.Code)]);
    }

    /// <summary>Returns the backups with the best data of each subject: the one that a restore chooses, and the newest complete one.</summary>
    /// <param name="backups">The backups of one cluster.</param>
    public static IEnumerable<StoredBackup> LastGoodBackups(IEnumerable<StoredBackup> backups, long nowMs) =>
        backups
            .Where(backup => !backup.IsIncomplete)
            .GroupBy(backup => backup.Subject)
            .SelectMany(series =>
            {
                var candidates = series.Select(backup => RestoreCandidate.From(backup, backup.Cluster)).ToList();
                var chosen = ChooseForRestore(candidates, new RestoreQuery(nowMs, AtMs: null)).Copy!;
                var newest = series.Max(backup => backup.Time);
                return series.Where(backup => backup.Id == chosen.Id || backup.Time == newest);
            });
}
