using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Component = Pryv.V1.Component;

namespace Pryvd.Operations;

/// <summary>
/// Applies the choice of <see cref="CopyPolicy"/> to all instances of a request.
/// </summary>
public sealed class RestorePlanner(
    RestoreDataRequest request,
    ListCopiesReply onNodes,
    IReadOnlyList<StoredBackup> backups,
    long nowMs
)
{
    /// <summary>An archive that has not reached a time this long after it is not expected to do so.</summary>
    private const long MaxArchiveDelayMs = 90_000;

    /// <summary>The copies that never change. A standby could be synced between the choice and the restore.</summary>
    private static readonly string[] FixedRoles =
    [
        .. new[] { CopyRole.History, CopyRole.PreUpdate, CopyRole.Retired }.Select(CopyCodes.Format),
    ];

    /// <summary>Tells which instances belong to one project, and must therefore return to one moment.</summary>
    public ComponentTables Running { get; init; } = ComponentTables.Empty;

    /// <inheritdoc cref="RestoreJob.RestoredFrom"/>
    internal Func<InstanceId, PastRestore?> RestoredFrom { get; init; } = _ => null;

    /// <summary>Returns the names of the users who have moved to an instance after a time.</summary>
    internal Func<InstanceId, long, IReadOnlyList<string>> MovedInSince { get; init; } = (_, _) => [];

    private long? AtMs => request.HasAtMs ? request.AtMs : null;

    public static RestoreSource SourceOf(CopyInfo copy) =>
        new()
        {
            Instance = copy.Instance,
            Id = copy.Id,
            NodeId = copy.NodeId,
        };

    public static RestoreNotice Notice(string code, string instance, string message) =>
        new()
        {
            Code = code,
            Instance = instance,
            Message = message,
        };

    public RestorePlan Plan(IEnumerable<Component> components)
    {
        var plan = new RestorePlan();
        WarnOfUnlisted(plan);
        foreach (var component in components)
        {
            var instances = component.Instances.GroupBy(LostData.SubjectOf).Where(IsSelected).ToList();
            plan.Warnings.Add(
                instances
                    .Select(replicas => replicas.Key)
                    .Where(IsArchiveBehind)
                    .Select(instance =>
                        Notice(
                            RestoreCodes.ArchiveBehind,
                            instance,
                            $"The archive of {instance} has not reached that time yet, which takes about 30 s."
                        )
                    )
            );
            var project = ProjectRestore.Create(Running, component.Name, [.. instances.Select(replicas => replicas.Key)]);
            var moment =
                request.Lost || request.Copy.Length > 0
                    ? null
                    : project.FindMoment(AtMs, (instance, atMs) => Choose(instance, QueryOf(instance, atMs)).Copy);
            if (request.HasAtMs && moment is not null && project.FindObstacle(moment) is { } obstacle)
            {
                plan.Obstacles.Add(obstacle);
                continue;
            }

            foreach (var replicas in instances)
            {
                var atMs = project.TimeOf(replicas.Key, moment) ?? AtMs;
                AddInstance(plan, replicas.Key, replicas.FirstOrDefault(LostData.NeedsRestore), atMs);
            }

            plan.Warnings.Add(project.Warnings(plan.Copies, request.HasAtMs ? moment : null));
        }

        if (!request.Lost && plan.Copies.Count + plan.Obstacles.Count == 0)
        {
            var message =
                $"There is no project '{Clip.To(request.Target, Names.MaxName)}'; " + "'pryvd ps' shows the existing ones.";
            plan.Obstacles.Add(Notice(RestoreCodes.NoInstance, "", message));
        }

        return plan;
    }

    /// <summary>
    /// The copies of a service on other nodes, such as shop.web/0, have no data, and the target 'shop' omits them.
    /// </summary>
    private bool IsSelected(IGrouping<string, Instance> replicas) =>
        request.Lost
            ? replicas.Any(LostData.NeedsRestore)
            : replicas.Key == request.Target
                || (!request.Target.Contains('/', StringComparison.Ordinal) && replicas.Any(KeepsData));

    private bool KeepsData(Instance instance) =>
        instance.Home != HomePolicy.Anywhere.Word() && (instance.Home.Length > 0 || instance.Id.Split('/')[0] == request.Target);

    private void WarnOfUnlisted(RestorePlan plan)
    {
        var nodes = onNodes
            .Unlisted.Where(node => node.Reason != CopyCodes.Format(UnlistedReason.Removed))
            .Select(node => node.Node)
            .ToList();
        if (nodes.Count > 0 && !request.OnlyBackups)
        {
            plan.Warnings.Add(
                Notice(RestoreCodes.Unlisted, "", $"The copies on {string.Join(", ", nodes)} could not be listed.")
            );
        }

        if (onNodes.BackupError.Length > 0)
        {
            plan.Warnings.Add(Notice(RestoreCodes.Unlisted, "", $"The backups are not considered: {onNodes.BackupError}"));
        }
    }

    private void AddInstance(RestorePlan plan, string instance, Instance? lost, long? atMs)
    {
        if (
            lost is not null
            && LostData.DescribeNewerData(lost, ClusterTimeText.Format) is { } newer
            && !IsRepositoryNewest(instance, lost)
        )
        {
            if (request.Lost)
            {
                plan.Obstacles.Add(
                    Notice(
                        RestoreCodes.NewerData,
                        instance,
                        $"{lost.Id} is not restored from a backup, because newer data exists: {newer}."
                    )
                );
                return;
            }

            plan.Warnings.Add(Notice(RestoreCodes.NewerData, instance, $"For {lost.Id}, newer data exists: {newer}."));
        }

        var choice = Choose(instance, QueryOf(instance, atMs));
        var (fromMs, toMs) = (choice.Copy?.TimeMs ?? 0, atMs ?? long.MaxValue);
        if (
            !request.OnlyBackups
            && FixedCopiesOf(instance).Any(copy => copy.Damaged && copy.TimeMs > fromMs && copy.TimeMs <= toMs)
        )
        {
            var skipped =
                $"A copy of {instance} is skipped because it is damaged; '{Suggestion.DataList.For(instance)}' shows it.";
            plan.Warnings.Add(Notice(RestoreCodes.Damaged, instance, skipped));
        }

        if (choice.Copy is null || (!request.AcceptWarnings && choice.Codes.Any(RestoreCodes.NeedsConsent)))
        {
            plan.Obstacles.Add(Notice(choice.Codes[0], instance, ExplainObstacle(choice.Codes[0], instance)));
            return;
        }

        if (request.Copy.Length == 0 && atMs - fromMs > RestoreMoment.ResolutionMs && IsInArchive(instance, toMs))
        {
            var gap =
                $"The archive of {instance} does not cover that time, so the data returns to {ClusterTimeText.Format(fromMs)}.";
            plan.Warnings.Add(Notice(RestoreCodes.ArchiveGap, instance, gap));
        }

        WarnOfNewerData(plan, instance, fromMs);
        if (DatabasePasswords.DescribeRestore(Running, instance, fromMs) is { } password)
        {
            plan.Warnings.Add(Notice(RestoreCodes.OlderPassword, instance, password));
        }

        var exactMs = fromMs + (choice.Backup?.Millisecond ?? 0);
        if (InstanceId.TryParse(instance, out var id) && MovedInSince(id, exactMs) is { Count: > 0 } moved)
        {
            var message = lost is null ? MovedUsers.Describe(id, moved) : MovedUsers.DescribeLost(id, moved);
            plan.Warnings.Add(Notice(RestoreCodes.MovedUsers, instance, message));
        }

        plan.Copies.Add(CopyOf(instance, choice));
        plan.Warnings.Add(choice.Codes.Select(code => Notice(code, instance, RestoreCodes.Explain(code, instance))));
    }

    /// <summary>The cluster records only backup jobs, but an archive or a frequent backup may be newer than all copies on nodes.</summary>
    private bool IsRepositoryNewest(string instance, Instance lost)
    {
        var copies = onNodes
            .Copies.Where(copy => copy.Instance == instance && copy.Role != CopyCodes.Format(CopyRole.Home))
            .ToList();
        var isComparable =
            copies.Count > 0
            && copies.TrueForAll(copy => copy.TimeMs > 0)
            && lost.Standby is not { Mirrored: true }
            && onNodes.Unlisted.All(node => node.Reason == CopyCodes.Format(UnlistedReason.Removed));
        var onNodesMs = copies.SelectMany(copy => new[] { copy.TimeMs, copy.LatestTimeMs }).Append(lost.DiskMs).Max();
        return isComparable
            && Choose(instance, QueryOf(instance, atMs: null, id: "")) is { Backup: not null, Codes.Count: 0, Copy: { } newest }
            && newest.TimeMs > Math.Max(onNodesMs, lost.Standby?.MomentMs ?? 0);
    }

    private bool IsArchiveBehind(string instance) =>
        nowMs - AtMs is >= 0 and < MaxArchiveDelayMs
        && BackupsOf(instance)
            .Where(backup => backup.Series.Length > 0)
            .Max(backup => (long?)(backup.IdleUntil ?? backup.LogUntil ?? backup.Time).ToUnixTimeMilliseconds()) < AtMs;

    /// <summary>Whether the instance has archived its log both before and after that time.</summary>
    private bool IsInArchive(string instance, long atMs)
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(atMs);
        var own = backups.Where(backup => backup.Subject == instance && backup.Series.Length > 0).ToList();
        return own.Exists(backup => backup.Time < time) && own.Exists(backup => backup.Time > time || backup.HasLogGap);
    }

    /// <summary>A restore without a time should return the newest data, so it names the data that it leaves out.</summary>
    private void WarnOfNewerData(RestorePlan plan, string instance, long chosenMs)
    {
        if (request.HasAtMs || Choose(instance, QueryOf(instance, atMs: null, id: "")).Backup is not { } newest)
        {
            return;
        }

        var (endMs, chosen) = (RecoveryPoint.Parse(newest.Id).UntilMs, ClusterTimeText.Format(chosenMs));
        if (endMs is not null && endMs - chosenMs >= RestoreMoment.ResolutionMs)
        {
            var message =
                $"The archive of {instance} continues until {ClusterTimeText.Format(endMs.Value)}, but this restore leaves out the "
                + $"commits after {chosen}. '{Suggestion.BackupRestore.For(instance)}' restores all of them.";
            plan.Warnings.Add(Notice(RestoreCodes.LaterCommits, instance, message));
        }
        else if (endMs is null && newest.Time.ToUnixTimeMilliseconds() is var newestMs && newestMs > chosenMs)
        {
            var message =
                $"Backup {newest.ShortId} has the data of {instance} until {ClusterTimeText.Format(newestMs)}, but this restore "
                + $"leaves out the writes after {chosen}.";
            plan.Warnings.Add(Notice(RestoreCodes.NewerBackup, instance, message));
        }
    }

    private RestoreChoice Choose(string instance, RestoreQuery query) =>
        CopyPolicy.ChooseForRestore([.. BackupsOf(instance)], onNodes.Backups?.Cluster, NodeCandidatesOf(instance), query);

    private IEnumerable<StoredBackup> BackupsOf(string instance) =>
        backups.Where(backup => backup.Subject == instance).Select(backup => IdleLogs.Extend(backup, onNodes.IdleLogs));

    private IEnumerable<RestoreCandidate> NodeCandidatesOf(string instance) =>
        from copy in FixedCopiesOf(instance)
        where !request.OnlyBackups && !copy.Damaged
        select new RestoreCandidate(copy.Id, copy.TimeMs) { LatestTimeMs = Math.Max(copy.TimeMs, copy.LatestTimeMs) };

    private CopyInfo CopyOf(string instance, RestoreChoice choice) =>
        choice.Backup is { } backup
            ? new CopyInfo(BackupMessages.ToCopy(backup)) { Id = backup.Id }
            : FixedCopiesOf(instance).First(copy => (copy.Id, copy.TimeMs) == (choice.Copy!.Id, choice.Copy.TimeMs));

    private IEnumerable<CopyInfo> FixedCopiesOf(string instance) =>
        onNodes.Copies.Where(copy =>
            copy.Instance == instance
            && copy is { Complete: true, HasMarker: true, TimeMs: > 0 }
            && FixedRoles.Contains(copy.Role)
        );

    /// <summary>
    /// The cluster records only the latest replacement. Earlier ones are known from the data that they replaced, and from backups.
    /// </summary>
    private RestoreQuery QueryOf(string instance, long? atMs, string? id = null)
    {
        var replaced = FixedCopiesOf(instance).Where(copy => copy.Reason == CopyCodes.Format(CopyReason.Replaced));
        var query = new RestoreQuery(nowMs, atMs, id ?? request.Copy);
        var versions = Running.Versions.ForComponent(instance.Split('/')[0]);
        return query with
        {
            ReplaysLog = query.ReplaysLog || request.Lost,
            ReplacedMs = [.. replaced.Select(copy => copy.TimeMs), onNodes.ReplacedMs.GetValueOrDefault(instance)],
            LastRestore = InstanceId.TryParse(instance, out var parsed) ? RestoredFrom(parsed) : null,
            PredatesProject = versions is [var first, ..] && AtMs < first.TimeMs,
        };
    }

    private string ExplainObstacle(string code, string instance)
    {
        if (!request.HasAtMs)
        {
            return RestoreCodes.Explain(code, instance);
        }

        var oldestMs = NodeCandidatesOf(instance)
            .Select(copy => copy.LatestTimeMs)
            .Concat(BackupsOf(instance).Select(backup => backup.Time.ToUnixTimeMilliseconds()))
            .DefaultIfEmpty()
            .Min();
        var reason =
            oldestMs > request.AtMs
                ? $"The oldest copy is from {ClusterTimeText.Format(oldestMs)}."
                : RestoreCodes.Explain(code, instance);
        return $"There is no copy of {instance} from {ClusterTimeText.Format(request.AtMs)} or before that can be used. {reason}";
    }
}
