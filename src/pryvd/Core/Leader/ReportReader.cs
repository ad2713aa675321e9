using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;

namespace Pryvd.Leader;

/// <summary>Converts reports from their wire format, limiting sizes and clamping values to their valid ranges.</summary>
internal static class ReportReader
{
    /// <summary>Maximum length of each list in a report. A node sends the rest with its next report.</summary>
    public const int MaxItems = 10_000;

    /// <summary>Maximum number of statuses that a node sends in one report. A report with this many may be incomplete.</summary>
    private const int StatusBatchSize = 500;

    /// <summary>Maximum number of job step results per report, equal to the maximum number of concurrent jobs.</summary>
    private const int MaxWorkResults = 100;

    private const int MaxTextLength = 500;

    /// <summary>
    /// Upper limit for the remaining lease time in a report. Larger values are clamped, so that they cannot make the leader wait
    /// indefinitely.
    /// </summary>
    private const long MaxLeaseRemainingMs = 3_600_000;

    /// <summary>Sums of sizes up to this limit do not overflow.</summary>
    private const long MaxSize = 1L << 56;

    /// <summary>Returns an error message, or null if the report is valid.</summary>
    public static string? Validate(AgentReport report)
    {
        if (
            report.Statuses.Count > MaxItems
            || report.Claims.Count > MaxItems
            || report.Homes.Count > MaxItems
            || report.Tags.Count > TagSet.MaxTags
            || report.RunId.Length > Names.MaxName
        )
        {
            return $"a report may contain at most {MaxItems} statuses, lease claims and data folders, and {TagSet.MaxTags} "
                + $"tags; this report contains {report.Statuses.Count}, {report.Claims.Count}, {report.Homes.Count} and "
                + $"{report.Tags.Count}";
        }

        return TagSet.From(report.Tags).Validate();
    }

    public static NodeReport Read(AgentReport report) =>
        new()
        {
            Node = new NodeId(report.NodeId),
            Run = report.RunId,
            Sequence = report.Sequence,
            Capacity = new NodeCapacity(
                Math.Max(0, report.Capacity?.CpuMillis ?? 0),
                Math.Max(0, report.Capacity?.MemoryMb ?? 0)
            ),
            Score = Math.Clamp(report.Score, 0, 100),
            Tags = TagSet.From(report.Tags),
            Differing = [.. report.Statuses.Select(status => InstanceId.FromNumber(status.Component, status.Ordinal))],
            IsPartial = report.Statuses.Count >= StatusBatchSize,
            Claims =
            [
                .. report.Claims.Select(claim => new Claim(
                    InstanceId.FromNumber(claim.Component, claim.Ordinal),
                    claim.Generation,
                    claim.HasHeldMs ? TimeSpan.FromMilliseconds(Math.Clamp(claim.HeldMs, 0, MaxLeaseRemainingMs)) : null
                )),
            ],
            Homes = new HomeList(
                report.HomesMark,
                [.. report.Homes.Select(home => InstanceId.FromNumber(home.Component, home.Ordinal))]
            ),
            NonExclusive =
            [
                .. report.NonExclusive.Take(MaxItems).Select(item => InstanceId.FromNumber(item.Component, item.Ordinal)),
            ],
            WithOneOffs =
            [
                .. report.WithOneOffs.Take(MaxItems).Select(item => InstanceId.FromNumber(item.Component, item.Ordinal)),
            ],
            Memory = report.Memory is { InstanceMb.Count: <= MaxItems } ? report.Memory : null,
            LacksFuse = report.LacksFuse,
            LacksStandbySpace = report.LacksStandbySpace,
            Space = report.Space is { Disk: not null } space ? Read(space) : null,
            Applied = report.Applied,
            RoutingIndex = report.HasRoutingIndex ? report.RoutingIndex : null,
            AwaitsRouting = report.AwaitsRouting,
            Stopping = report.Stopping,
            MachineEnds = report.MachineEnds,
            Promiser = report.Promiser is { Secret.Length: <= MaxTextLength, Host.Length: <= MaxTextLength }
                ? report.Promiser
                : null,
            EndsPromises = report.EndsPromises,
            Positions = report
                .Positions.Take(MaxItems)
                .DistinctBy(item => (item.Component, item.Ordinal))
                .ToImmutableDictionary(
                    item => InstanceId.FromNumber(item.Component, item.Ordinal),
                    item => new ReplicaPosition(item.Generation, item.Applied, item.HasPosition ? item.Position : null)
                ),
            Restarts = report
                .Restarts.Take(MaxItems)
                .DistinctBy(item => (item.Component, item.Ordinal))
                .ToImmutableDictionary(
                    item => InstanceId.FromNumber(item.Component, item.Ordinal),
                    item => new Restarts(item.Count, item.LastMs, Clip.To(item.Last, MaxTextLength))
                ),
            Standbys = report
                .Standbys.Take(MaxItems)
                .DistinctBy(item => (item.Component, item.Ordinal))
                .ToImmutableDictionary(
                    item => InstanceId.FromNumber(item.Component, item.Ordinal),
                    item => new StandbyCopy(item.MomentMs, item.HeldMs, Clip.To(item.Problem, MaxTextLength))
                    {
                        Lineage = item.Lineage,
                        Term = item.Term,
                        IsFull = item.Full,
                        IsBroken = item.Broken,
                        HistoryMs = item.HistoryMs,
                        PreUpdate = item.KeptVersion > 0 ? new PreUpdateSnapshot(item.KeptVersion, item.KeptMomentMs) : null,
                    }
                ),
            BackupMs = report.BackupMs.Take(MaxItems).ToImmutableDictionary(),
            BackupIntervals = report
                .BackupIntervals.Take(MaxItems)
                .ToImmutableDictionary(
                    item => item.Key,
                    item => new Pryv.V1.BackupInterval(item.Value) { Obstacle = Clip.To(item.Value.Obstacle, MaxTextLength) }
                ),
            HistoryMs = report.HistoryMs.Take(MaxItems).ToImmutableDictionary(),
            Work = [.. report.Work.Take(MaxWorkResults).Select(Read).OfType<WorkResult>()],
        };

    /// <summary>
    /// Returns the instance statuses in the report that differ from the recorded ones. Statuses of instances that are not
    /// currently assigned to the node are ignored.
    /// </summary>
    public static List<StatusRecord> ChangedStatuses(AgentReport report, ComponentTables running)
    {
        var changed = new List<StatusRecord>();
        foreach (var status in report.Statuses)
        {
            if (
                running.Assignments.Find(InstanceId.FromNumber(status.Component, status.Ordinal)) is { } assignment
                && assignment.Node.Value == report.NodeId
                && assignment.Generation == status.Generation
                && Differs(status, assignment, running.StatusOf(assignment))
            )
            {
                changed.Add(status);
            }
        }

        return changed;
    }

    public static StatusReason ReasonOf(StatusRecord status) =>
        ComponentEnumNames.TryParse<StatusReason>(status.Note, out var reason) ? reason : StatusReason.None;

    private static NodeSpace Read(SpaceReport space)
    {
        var data = space
            .Data.Take(MaxItems)
            .DistinctBy(item => (item.Component, item.Ordinal))
            .ToImmutableDictionary(
                item => InstanceId.FromNumber(item.Component, item.Ordinal),
                item => new StoredData(item.HasBytes ? new DataSize(Size(item.Bytes), Size(item.Inodes)) : null, item.Grown)
                {
                    HistoryBytes = Size(item.HistoryBytes),
                }
            );
        return new NodeSpace(Read(space.Disk), data)
        {
            ComponentDisks = space
                .ComponentDisks.Take(MaxItems)
                .ToImmutableDictionary(item => item.Key, item => Read(item.Value)),
        };
    }

    private static DiskSpace Read(DiskReport disk) =>
        new(Size(disk.Bytes), Size(disk.FreeBytes), Size(disk.Inodes), Size(disk.FreeInodes));

    private static long Size(long reported) => Math.Clamp(reported, 0, MaxSize);

    private static WorkResult? Read(WorkReport work) =>
        EnumNames.TryParseWorkState(work.State, out var state)
            ? new WorkResult(work.Id, state, Clip.To(work.Detail, Job.MaxMessage))
            {
                Code = Clip.To(work.Code, Names.MaxName),
                Copy = Clip.To(work.Copy, Names.MaxName),
                Output = work.Output?.CalculateSize() <= Commands.Limits.JobCharacters / 2 ? work.Output : null,
            }
            : null;

    private static bool Differs(StatusRecord status, Assignment assignment, InstanceStatus? recorded) =>
        recorded is null
        || (status.HomeMade && !assignment.HomeMade)
        || recorded.ReportedNote.WordOrEmpty() != status.Note
        || recorded.State.Word() != status.State
        || recorded.Detail != status.Detail
        || recorded.Served.Text != status.Served
        || recorded.FailedParts != status.FailedParts
        || assignment.DoneTasks != status.DoneTasks
        || (status.KnownPorts.Length > 0 && status.KnownPorts != assignment.KnownPorts.Text)
        || (status.RestorePoint is { } point && point.TimeMs != assignment.Rollback.Copy?.SnapshotTimeMs)
        || status.EndedRuns.Any(ended => assignment.PartSchedules.GetValueOrDefault(ended.Part)?.Run == ended.Run)
        || recorded.SpecVersion != status.SpecVersion
        || recorded.Restart != status.Restart;
}
