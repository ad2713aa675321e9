using Pryvd.Model.Components;
using EndedRun = Pryv.Internal.V1.EndedRun;

namespace Pryvd.Agent.Core;

/// <summary>
/// Combines the states of an instance's programs (parts) into one state for the instance. Reports to the leader contain only one
/// status, one lease and one replication position per instance.
/// </summary>
internal static class PartAggregator
{
    /// <summary>
    /// Separates the status texts of an instance's programs (parts). The separator may also occur inside a status text.
    /// </summary>
    private const string Separator = "; ";

    /// <summary>States in ascending order of severity.</summary>
    private static readonly InstanceState[] _bySeverity =
    [
        InstanceState.Stopped,
        InstanceState.Healthy,
        InstanceState.Pending,
        InstanceState.Starting,
        InstanceState.Preparing,
        InstanceState.Fetching,
        InstanceState.Backoff,
        InstanceState.Unhealthy,
        InstanceState.Failed,
        InstanceState.GaveUp,
        InstanceState.CrashLoop,
        InstanceState.Fenced,
        InstanceState.DataLost,
    ];

    /// <summary>Combines the states of each instance's programs into one state per instance.</summary>
    /// <param name="all">
    /// The states of all programs, grouped by instance. A program has no assignment if it belongs to a previous version, or if
    /// its instance has left this node.
    /// </param>
    public static IEnumerable<InstanceRuntime> Aggregate(IEnumerable<InstanceRuntime> all)
    {
        var group = new List<InstanceRuntime>();
        foreach (var runtime in all)
        {
            if (group.Count > 0 && group[0].Instance.Parent != runtime.Instance.Parent)
            {
                if (AggregateInstance(group) is { } parent)
                {
                    yield return parent;
                }

                group.Clear();
            }

            group.Add(runtime);
        }

        if (AggregateInstance(group) is { } last)
        {
            yield return last;
        }
    }

    /// <summary>
    /// Extracts one program's status from the status of its whole instance. The result has only this program's text, and is not
    /// failed if only another program has failed permanently. The program may still run an earlier version.
    /// </summary>
    public static InstanceStatus StatusOfPart(InstanceStatus status, Assignment assignment)
    {
        if (assignment.Parent is not { } parent)
        {
            return status;
        }

        var detail =
            status.State == InstanceState.Healthy || status.Reason == StatusReason.Done
                ? status.Detail
                : DetailOf(assignment, status.Detail);
        return status with
        {
            State =
                status.State == InstanceState.GaveUp && !HasFailed(assignment, status, detail)
                    ? InstanceState.Starting
                    : status.State,
            Detail = detail,
            ReportedNote = detail == status.Detail ? status.ReportedNote : StatusReason.None,
            SpecVersion = status.SpecVersion == parent.RunVersion ? assignment.RunVersion : status.SpecVersion,
            Parent = status,
        };
    }

    /// <summary>Whether the instance's status says that this one of its programs has failed permanently.</summary>
    private static bool HasFailed(Assignment part, InstanceStatus status, string detail) =>
        status.FailedParts.Length > 0
            ? status.FailedParts.Split(' ').Contains(part.Instance.Part)
            : LegacyStatusText.SaysPartFailed(detail);

    /// <summary>
    /// Extracts one program's status from the instance's combined status text (see <see cref="DescribePart"/>). Empty if the text
    /// does not mention the program.
    /// </summary>
    private static string DetailOf(Assignment part, string all)
    {
        var own = $"{part.Instance.Part}: ";
        var rest = all.Split(Separator).SkipWhile(clause => !clause.StartsWith(own, StringComparison.Ordinal)).ToList();
        return rest.Count == 0
            ? ""
            : string.Join(Separator, rest.TakeWhile((clause, at) => at == 0 || !BeginsPart(clause)))[own.Length..];

        bool BeginsPart(string clause) =>
            PartAssignments
                .For(part.Parent!)
                .Any(other =>
                    clause.StartsWith($"{other.Instance.Part}: ", StringComparison.Ordinal)
                    || clause.StartsWith($"{other.Instance.Part} is ", StringComparison.Ordinal)
                );
    }

    /// <summary>
    /// Merges the states of an instance's programs (parts). Returns null if the instance is no longer assigned to this node.
    /// </summary>
    private static InstanceRuntime? AggregateInstance(List<InstanceRuntime> group)
    {
        var (assigned, leftover) = (
            group.FindAll(runtime => runtime.Assignment is { IsAuxiliary: false, IsScheduledPart: false }),
            group.FindAll(runtime =>
                runtime is { Assignment: null or { IsAuxiliary: true } or { IsScheduledPart: true }, IsIdle: false }
            )
        );
        if (assigned.Count == 0)
        {
            return null;
        }

        var parent = assigned[0].Assignment!.Parent is null ? assigned[0] : Combine(assigned);
        if (parent.Status is { } combined && group.Exists(runtime => runtime.Serves))
        {
            parent = parent with { Status = combined with { Served = ServedPortsOf(parent, group) } };
        }

        if (parent.Assignment!.PartSchedules.Count > 0)
        {
            parent = parent with { EndedRuns = [.. group.Select(EndOfRun).OfType<EndedRun>()] };
        }

        return leftover.Count == 0
            ? parent
            : parent with
            {
                // Leftover processes may still write data, so count them as part of the instance. No other node may take over
                // until they have exited (invariant 7 in docs/contributing/promises.md).
                Alive = [.. parent.Alive, .. leftover.SelectMany(runtime => runtime.Alive)],
                Starting = parent.Starting ?? leftover.Select(runtime => runtime.Starting).FirstOrDefault(run => run is not null),
                Leases = parent.Leases.Requested(leftover.Max(runtime => runtime.LeasedUntilMs)),
                Status = parent.Status is { State: InstanceState.Stopped } status
                    ? status with
                    {
                        State = InstanceState.Starting,
                        Detail = LocalDiff.PreviousRunStopping,
                        ReasonCode = StatusReason.None,
                    }
                    : parent.Status,
            };
    }

    /// <summary>Returns null unless a scheduled part has finished its current run. A run that cannot start has failed.</summary>
    private static EndedRun? EndOfRun(InstanceRuntime part)
    {
        if (
            part is not { Assignment: { IsScheduledPart: true, Wanted: true } assignment, Status: { } status, IsIdle: true }
            || status.Restart != assignment.Restart
        )
        {
            return null;
        }

        var ended = new EndedRun { Part = part.Instance.Part, Run = assignment.Restart };
        return status switch
        {
            { ReasonCode: StatusReason.Done } => ended,
            { State: InstanceState.GaveUp or InstanceState.Failed } => new EndedRun(ended)
            {
                Failure = status.Detail.Length > 0 ? status.Detail : "the run did not start",
            },
            _ => null,
        };
    }

    /// <summary>Returns the ports that are serving requests even though the instance's overall state is not healthy.</summary>
    private static ServedPorts ServedPortsOf(InstanceRuntime instance, List<InstanceRuntime> group)
    {
        // A replica serves requests only once it is primary or follower. No program serves while its writes may be frozen, or
        // while it may hold data of removed users.
        var isHealthy = instance.Status!.State == InstanceState.Healthy;
        if (!isHealthy && (instance.Assignment!.Spec.IsReplicated || group.Exists(MayHaveUnfitData)))
        {
            return ServedPorts.None;
        }

        return ServedPorts.From(
            group
                .Where(runtime =>
                    runtime is { Serves: true, Assignment: not null } && !(isHealthy && RunPorts.AreRegular(runtime))
                )
                .SelectMany(RunPorts.Serving)
        );
    }

    /// <summary>
    /// Whether a program must not serve requests yet, because its data may be frozen, may include removed users, or is still
    /// unchecked.
    /// </summary>
    private static bool MayHaveUnfitData(InstanceRuntime part) =>
        part.Assignment is { IsAuxiliary: false, Spec: var spec }
        && (spec.Hooks.ContainsKey(HookNames.Thaw) || spec.Hooks.ContainsKey(HookNames.Delete) || CopiedData.IsAnonymizedBy(spec))
        && (part.ThawHook.IsNeeded || part.DeleteHook.IsNeeded || part is { Current: null, LastEnd: null });

    /// <summary>Whether a program is still healthy on the previous version while the new version is being prepared.</summary>
    private static bool StillRunsPrevious(InstanceRuntime part) =>
        part is { Status.State: InstanceState.Healthy, Current: { } run } && !part.IsUpToDate(run);

    private static InstanceRuntime Combine(List<InstanceRuntime> parts) =>
        parts[0] with
        {
            Instance = parts[0].Instance.Parent,
            Assignment = parts[0].Assignment!.Parent,
            Recorded = parts[0].Recorded?.Parent ?? parts[0].Recorded,
            Alive = [.. parts.SelectMany(part => part.Alive)],
            Starting = parts.Select(part => part.Starting).FirstOrDefault(run => run is not null),
            Conversion = parts.Find(part => part.IsConverting)?.Conversion,
            Leases = parts[0]
                .Leases.Inherit(parts.Select(part => part.Leases.Inherited).MaxBy(lease => lease?.EndBootMs))
                .Requested(parts.Max(part => part.LeasedUntilMs)),
            UnrecordedPorts = UnrecordedPortsOf(parts),
            Position = parts.Select(part => part.Position).OfType<ReplicaPosition>().FirstOrDefault(),
            Status = parts.TrueForAll(part => part.Status is not null)
                ? StatusOf(parts.ConvertAll(part => AsCounted(part, parts)))
                : null,
        };

    private static KnownPorts UnrecordedPortsOf(List<InstanceRuntime> parts)
    {
        if (parts.TrueForAll(part => part.ObservedPorts is null))
        {
            return KnownPorts.None;
        }

        var known = KnownPorts.From(
            from part in parts
            where part.ObservedPorts is not null || part.ExpectedPorts.Count > 0
            select (part.Instance.Part, part.ExpectedPorts)
        );
        return known == parts[0].Assignment!.KnownPorts ? KnownPorts.None : known;
    }

    /// <summary>
    /// A service that an operator has stopped counts as healthy, once some service has checked the data folder.
    /// </summary>
    private static InstanceRuntime AsCounted(InstanceRuntime part, List<InstanceRuntime> parts)
    {
        if (part is not { Assignment: { IsStoppedPart: true } assignment, Status: { State: not InstanceState.DataLost } status })
        {
            return part;
        }

        var isChecked = parts.Exists(other => !other.Assignment!.IsStoppedPart || other.Folder.Stage == FolderStage.Ready);
        var isVerified = assignment.Verify > 0;
        return part with
        {
            Alive = [],
            Status = status with
            {
                State = isChecked ? InstanceState.Healthy : InstanceState.Starting,
                SpecVersion = assignment.RunVersion,
                Restart = assignment.Restart,
                ReasonCode = isVerified ? StatusReason.Verified : StatusReason.None,
                Detail = isVerified ? StatusReason.Verified.Sentence() : part.Folder.Reason,
            },
        };
    }

    /// <summary>
    /// Returns the instance's status, which is the most severe state of any of its programs (parts). The status text lists the
    /// programs that are not healthy.
    /// </summary>
    private static LocalStatus StatusOf(List<InstanceRuntime> parts)
    {
        // Run-once programs that have completed are ignored. The instance is done when all of its programs have completed.
        var counted = parts.FindAll(part => part.Status!.ReasonCode != StatusReason.Done);
        var isDone = counted.Count == 0;
        counted = isDone ? parts : counted;
        if (counted.Exists(StillRunsPrevious))
        {
            // Leave migrations and similar one-off steps out of the instance's status. The programs that wait for them already
            // show their progress.
            counted =
            [
                .. counted
                    .Where(part => StillRunsPrevious(part) || !ReleaseSteps.IsStep(part.Assignment!))
                    .OrderByDescending(part => part.Status!.ReasonCode == StatusReason.GivenUp)
                    .ThenByDescending(StillRunsPrevious),
            ];
        }
        var running = counted.Exists(part => part.Status!.State != InstanceState.Stopped)
            ? counted.FindAll(part => part.Status!.State != InstanceState.Stopped)
            : counted;
        var worst = running.MaxBy(part => Array.IndexOf(_bySeverity, part.Status!.State))!.Status!;
        var reason = isDone ? StatusReason.Done : ReasonOf([.. running.Select(part => part.Status!)]);

        // A part that has exited with code 0 cannot run the 'verify' check, and the update must not wait for it.
        if (
            (worst.State, reason) is (InstanceState.Healthy, StatusReason.None)
            && parts.Exists(part => part is { Assignment.Verify: > 0, Status.ReasonCode: StatusReason.Done })
        )
        {
            reason = StatusReason.Verified;
        }

        return worst with
        {
            SpecVersion = parts
                .Where(part => part.Status!.SpecVersion != part.Assignment!.RunVersion)
                .Select(part => part.Status!.SpecVersion)
                .DefaultIfEmpty(parts[0].Assignment!.Parent!.RunVersion)
                .Min(),
            Restart = parts.Min(part => part.Status!.Restart),
            HomeMade = parts.Exists(part => part.Status!.HomeMade),
            DoneTasks = FinishedTasks.List(parts),
            FailedParts = string.Join(
                ' ',
                running.Where(part => part.Status!.State == InstanceState.GaveUp).Select(part => part.Instance.Part)
            ),
            ReasonCode = reason,
            Detail = isDone ? StatusReason.Done.Sentence() : CombineDetails(worst.State, running),
        };
    }

    private static string CombineDetails(InstanceState worst, List<InstanceRuntime> running)
    {
        if (worst == InstanceState.Healthy)
        {
            return running.Select(part => part.Status!.Detail).FirstOrDefault(detail => detail.Length > 0) ?? "";
        }

        // The parts share one data folder, and the advice about a lost folder fits into a status only once.
        var described =
            worst == InstanceState.DataLost
                ? running.Where(part => part.Status!.State == worst).Take(1)
                : running.Where(part => part.Status!.State != InstanceState.Healthy);
        return Model.Clip.AtWord(string.Join(Separator, described.Select(DescribePart)), LocalStatus.MaxDetail);
    }

    /// <summary>
    /// Returns the reason code for the whole instance. It comes from the first program that the instance's status text mentions.
    /// </summary>
    private static StatusReason ReasonOf(List<LocalStatus> parts)
    {
        if (parts.Exists(part => part.ReasonCode == StatusReason.GivenUp))
        {
            return StatusReason.GivenUp;
        }

        var unhealthy = parts.FindAll(part => part.State != InstanceState.Healthy);
        var noted =
            unhealthy.Count == 0
                ? parts.Find(part => part.Detail.Length > 0)
                : unhealthy.Find(part => part.ReasonCode != StatusReason.None);
        return noted?.ReasonCode ?? StatusReason.None;
    }

    private static string DescribePart(InstanceRuntime part) =>
        part.Status! is { Detail.Length: > 0 } status
            ? $"{part.Instance.Part}: {status.Detail}"
            : $"{part.Instance.Part} is {part.Status!.State.Word().Replace('_', ' ')}";
}
