using System.Collections.Immutable;
using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Restarts an instance from its standby copy after its machine or data is lost. Writes since the last sync are lost, so this
/// never happens while the instance's node responds. One Raft log entry reassigns both the instance and its data (invariant 11 in
/// docs/contributing/promises.md). If the old node returns before that entry, the instance resumes there.
/// </summary>
public static class FailoverJob
{
    /// <summary>Set if the leader started the failover automatically.</summary>
    public static readonly JobField<bool> ByItself = JobField.Flag("by_itself");

    /// <summary>Set if an automatic failover skipped the usual delay, because its standby had every confirmed write.</summary>
    public static readonly JobField<bool> WasInSync = JobField.Flag("was_in_sync");

    /// <summary>Set if an operator stated that the old machine is off, so that the job need not wait for its lease.</summary>
    public static readonly JobField<bool> IgnoreLease = JobField.Flag("ignore_lease");

    /// <summary>Set if an operator wants the failover although the instance's node still reports, or has what it needs.</summary>
    public static readonly JobField<bool> Force = JobField.Flag("force");

    /// <summary>When the instance began to serve on its new node. Absent until then.</summary>
    public static readonly JobField<long?> ServingMs = JobField.OptionalInteger("serving_ms");

    /// <summary>
    /// A number that identifies the instance's data as it was when the job started. The number changes whenever the data is
    /// replaced, for example by a restore.
    /// </summary>
    private static readonly JobField<long> Lineage = JobField.Integer("lineage");

    /// <summary>
    /// Set if the instance's data was replaced, for example by a restore, since the last sync of its standby copy.
    /// </summary>
    private static readonly JobField<bool> Replaced = JobField.Flag("replaced");

    private const string Name = "failover";

    /// <summary>
    /// The id of the instance. Set only once the instance has been reassigned to the node with its standby copy.
    /// </summary>
    private static readonly JobField<InstanceId?> FailedOver = JobField.Instance("instance");

    private static readonly JobField<string> To = JobField.Text("to");
    private static readonly JobField<long> SnapshotMs = JobField.Integer("moment_ms");

    /// <summary>The time of the standby's data as its node reported it when the job began.</summary>
    private static readonly JobField<long> ReportedMs = JobField.Integer("reported_ms");

    private static readonly JobField<long> AgeMs = JobField.Integer("age_ms");
    private static readonly JobField<bool> MachineOff = JobField.Flag("machine_off");

    /// <summary>
    /// Whether the node reported the instance's data as lost. Stored in the job, because the node no longer reports the loss once
    /// the instance is stopped.
    /// </summary>
    private static readonly JobField<bool> Lost = JobField.Flag("lost");

    /// <summary>Set with <see cref="Lost"/> if the node has lost only unflushed writes, in a crash.</summary>
    private static readonly JobField<bool> Crashed = JobField.Flag("crashed");

    /// <summary>Set if the standby was in sync at the last contact, and the cluster was then recovered without the old node.</summary>
    private static readonly JobField<bool> AfterRecovery = JobField.Flag("after_recovery");

    /// <summary>Set if the standby has every write that had returned before the instance sent anything.</summary>
    private static readonly JobField<bool> Gated = JobField.Flag("gated");

    /// <summary>
    /// When the instance was stopped by a clean shutdown of its machine. Not set if the machine failed instead.
    /// </summary>
    private static readonly JobField<long?> ShutdownMs = JobField.OptionalInteger("shutdown_ms");

    /// <summary>The time by which the instance had certainly stopped on its old node. Absent if that time is unknown.</summary>
    private static readonly JobField<long?> FencedMs = JobField.OptionalInteger("fenced_ms");

    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(
        Name,
        [new("check", Check), new("take", Promote, EndPromotion, LocksSubjects: true), new("start", Start, IsFinal: true)]
    );

    /// <param name="machineOff">Whether an operator has confirmed that the instance's previous machine is switched off.</param>
    public static Job Create(InstanceId instance, bool machineOff) =>
        new Job
        {
            Kind = Name,
            Subjects = [JobRules.SubjectOf(instance)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(MachineOff, machineOff);

    /// <summary>Returns a node that must count as dead, because a forced failover waits for that.</summary>
    internal static NodeId? FindForcedNode(ClusterState state) =>
        state
            .Jobs.Values.Where(job => job is { Kind: Name, State: JobState.Running, Step: "take" } && job.Get(Force))
            .Select(job => state.Running.Assignments.Find(MoveJob.InstanceOf(job))?.Node)
            .FirstOrDefault();

    public static bool IsUnderWay(ClusterState state, Assignment assignment) =>
        state.Jobs.Values.Any(job =>
            job.IsOpen && job.Kind == Name && job.Subjects[0] == JobRules.SubjectOf(assignment.Instance)
        );

    /// <summary>Whether the instance has left the node, or its standby is being promoted and takes no more writes.</summary>
    internal static bool HasTakenOver(ClusterState state, InstanceId instance, NodeId from) =>
        state.Running.Assignments.Find(instance)?.Node != from
        || JobRules.OpenJobOn(state, instance) is { Kind: Name, Work.Action: JobWork.Take };

    /// <summary>
    /// Returns the snapshot time of the standby copy that the failover used. Returns 0 before the failover and for other kinds of
    /// jobs.
    /// </summary>
    public static long SnapshotTimeOf(Job job) => job.Kind == Name ? job.Get(SnapshotMs) : 0;

    /// <summary>Returns the reason why an instance cannot fail over to its standby, or null if it can.</summary>
    /// <param name="copy">The reported status of the instance's standby copy.</param>
    private static string? FindError(Job job, ClusterState state, Assignment assignment, StandbyCopy? copy)
    {
        var (home, standbyNode) = (state.Nodes.Find(assignment.Node), assignment.Standby is { } id ? state.Nodes.Find(id) : null);
        if (assignment.Standby is null)
        {
            return $"{assignment.DisplayName} has no standby; '{Suggestion.BackupRestore.For(assignment)}' restores its last backup";
        }

        if (IsHomeAvailable(state, assignment) && !job.Get(Force))
        {
            return $"{assignment.DisplayName} has its data on node {home!.Name}, which is reachable. A failover would needlessly "
                + $"lose the latest writes. '{Suggestion.Move.For(assignment)} --to {standbyNode?.Name}' moves it "
                + "with all its data. If that node cannot run or send it, fail over with --force";
        }

        if (standbyNode is null or { IsRemoved: true } or { IsUnresponsive: true })
        {
            return $"node {standbyNode?.Name ?? assignment.Standby.Value.Value}, which stores the standby of {assignment.DisplayName}, does not answer either";
        }

        if (!job.Get(Force) && MachineNeeds.FindUnmet(state, assignment, standbyNode) is { } need)
        {
            return $"{assignment.DisplayName} was not started on {standbyNode.Name}: {need.Explain(standbyNode.Name)}. "
                + "--force starts it there nevertheless";
        }

        return copy is { IsComplete: true }
            ? null
            : $"node {standbyNode.Name} has no complete copy of {assignment.DisplayName} yet{(copy is { Error.Length: > 0 } ? $": {copy.Error}" : "")}";
    }

    private static bool IsHomeAvailable(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is { IsRemoved: false, State: not NodeState.Dead }
        && assignment.HomeFrom == 0
        && !HasLostData(state, assignment);

    private static bool HasLostData(ClusterState state, Assignment assignment) =>
        state.Running.StatusOf(assignment) is { State: InstanceState.DataLost };

    /// <summary>
    /// Returns an error message if the instance may still be running on its old node, otherwise null. An instance without a lease
    /// keeps running during a network partition, even after a failover (invariant 7 in docs/contributing/promises.md).
    /// </summary>
    private static string? FindFencingError(Job job, StepInput input, Assignment assignment)
    {
        if (input.State.Nodes.Find(assignment.Node) is not { IsRemoved: false, State: NodeState.Dead } home)
        {
            return null;
        }

        // An automatic failover follows a clean shutdown, which ends a lifted lease.
        var mayRun = assignment.HasLiftedLease
            ? !job.Get(IgnoreLease) && !job.Get(ByItself) && !input.IsFenced(assignment)
            : assignment is { Spec.Exclusive: true, IsLeased: false }
                && !job.Get(MachineOff)
                && !HasLostData(input.State, assignment);
        return mayRun
            ? $"node {home.Name} does not answer, but may still be running {assignment.DisplayName}, so a failover could leave "
                + "two processes accepting writes. Switch that machine off, and confirm with --machine-off"
            : null;
    }

    private static StepResult Check(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } assignment)
        {
            return Fail($"there is no instance {instance}; 'pryvd ps' shows all projects");
        }

        var isReplaced = input.StandbyOf(assignment) is { IsComplete: true } copy && copy.Lineage != assignment.History.Lineage;
        if (isReplaced && job.Get(ByItself))
        {
            return Fail(
                $"the standby of {input.State.NameOf(instance)} is outdated: the project's data was replaced after the standby was last synced"
            );
        }

        job = job.With(Lineage, assignment.History.Lineage)
            .With(Replaced, isReplaced)
            .With(ReportedMs, input.StandbyOf(assignment)?.SnapshotTimeMs ?? 0);
        if (input.State.Running.StatusOf(assignment)?.Reason == StatusReason.HomeCrashed)
        {
            job = job.With(Crashed, true);
        }

        return
            (FindError(job, input.State, assignment, input.StandbyOf(assignment)) ?? FindFencingError(job, input, assignment))
                is { } error
            ? Fail(error)
            : StepResult.Done() with
            {
                Job = job.With(Job.From, input.State.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value)
                    .With(To, input.State.Nodes.Find(assignment.Standby!.Value)!.Name)
                    .With(Lost, HasLostData(input.State, assignment)),
            };
    }

    /// <summary>A dead node may never report the result, and the open job would keep the instance from being protected again.</summary>
    private static StepResult EndPromotion(Job job, StepInput input) =>
        job.Work is { } work && input.State.Nodes.Find(work.Node) is { State: NodeState.Dead }
            ? WorkStep.Stop(job, input)
            : WorkStep.End(job, input);

    private static StepResult Promote(Job job, StepInput input)
    {
        if (
            input.State.Running.Assignments.Find(MoveJob.InstanceOf(job)) is not { } assignment
            || input.State.Nodes.FindActive(job.Get(To)) is not { } standbyNode
            || assignment.Standby != standbyNode.Id
        )
        {
            return StepResult.RollBack($"the project no longer exists, or {job.Get(To)} no longer has its standby");
        }

        if (input.IsBeingRemoved(assignment))
        {
            return StepResult.RollBack($"{assignment.DisplayName} is being removed");
        }

        if (standbyNode.State == NodeState.Dead)
        {
            return StepResult.RollBack($"node {standbyNode.Name}, which stores the standby of {assignment.DisplayName}, is dead");
        }

        if (assignment.History.Lineage != job.Get(Lineage))
        {
            return StepResult.RollBack($"the data of {assignment.DisplayName} was replaced after this failover began");
        }

        if (job.Get(WasInSync) && !assignment.History.Sync.HasAllWrites)
        {
            return StepResult.RollBack($"the standby of {assignment.DisplayName} fell behind after this failover began");
        }

        if (assignment.Wanted || !job.Get(Lost))
        {
            if (IsHomeAvailable(input.State, assignment) && job.Get(Force))
            {
                return StepResult.Wait($"waiting until node {job.Get(Job.From)} counts as dead");
            }

            if (IsHomeAvailable(input.State, assignment))
            {
                return StepResult.RollBack(
                    $"node {job.Get(Job.From)} answers again, and {assignment.DisplayName} continues there with all its data"
                );
            }

            if (FindFencingError(job, input, assignment) is { } error)
            {
                return StepResult.RollBack(error);
            }
        }

        // The wait comes before the stop, so that the instance is not interrupted if its node returns in the meantime.
        var isNodeDown = JobPreemption.IsNodeDown(input.State, assignment.Node);
        if (isNodeDown && !job.Get(IgnoreLease) && !input.IsFenced(assignment))
        {
            return StepResult.Wait(
                $"waiting for the lease of {assignment.DisplayName} to expire, because {job.Get(Job.From)} may still be running it. "
                    + $"If that machine is off, '{Suggestion.Failover.For(assignment)} --machine-off' ends the wait"
            );
        }

        if (assignment.Wanted)
        {
            return StepResult.Wait($"stopping {assignment.DisplayName} on {job.Get(Job.From)}") with
            {
                Job = job.With(ShutdownMs, CleanShutdown.StoppedAtMs(input.State, assignment)),
                Instances =
                [
                    input.Decide(
                        assignment,
                        JobDecision.Stop,
                        $"job {job.Id} starts the project from its standby on node {standbyNode.Name}"
                    ),
                ],
            };
        }

        if (!isNodeDown && !input.HasStopped(assignment))
        {
            return StepResult.Wait($"waiting until {assignment.DisplayName} is known to have stopped on {job.Get(Job.From)}");
        }

        if (job.Work is not { } work)
        {
            return StepResult.Wait($"waiting for {standbyNode.Name}") with
            {
                Job = job with
                {
                    Work = new JobWork { Node = standbyNode.Id, Action = JobWork.Take },
                },
            };
        }

        return input.ResultOf(work) switch
        {
            { State: WorkState.Done } => Reassign(job, input, assignment, standbyNode, Promotion.From(input.OutputOf(work))),
            { State: WorkState.Failed or WorkState.Lost } failed => StepResult.RollBack(
                $"the standby on {standbyNode.Name} cannot be used: {failed.Detail}"
            ),
            _ => StepResult.Wait(
                $"waiting for {standbyNode.Name}{(input.IsResponsive(standbyNode.Id) ? "" : ", which does not answer")}"
            ),
        };
    }

    private static StepResult Reassign(Job job, StepInput input, Assignment assignment, Node standbyNode, Promotion promoted)
    {
        if (job.Get(ByItself) && LacksPromisedWrites(job, input, assignment, promoted))
        {
            return StepResult.RollBack($"the standby on {standbyNode.Name} has lost writes that it had confirmed");
        }

        var destination = input.DestinationOf(assignment, standbyNode.Id);
        if (destination.Node is null)
        {
            return StepResult.Wait(destination.Error);
        }

        var wasInSync = promoted.IsLossless(assignment.History.Sync);
        var isLossless = wasInSync && !assignment.History.Sync.MayBeOutdated;
        job = FormerPlacements.Record(wasInSync && !isLossless ? job.With(AfterRecovery, true) : job, assignment);
        var next = (isLossless && promoted.IsUnverified ? job.With(Job.Unverified, true) : job) with { Work = null };
        next = isLossless && promoted.HasReceipts && assignment.History.Sync.IsGated ? next.With(Gated, true) : next;
        next = next.With(Job.Lossless, isLossless)
            .With(FailedOver, assignment.Instance)
            .With(FencedMs, LeaseEndMs(input, assignment))
            .With(SnapshotMs, promoted.TimeMs)
            .With(AgeMs, Math.Max(0, input.NowMs - promoted.TimeMs));
        return StepResult.Done($"starting {assignment.DisplayName} on {standbyNode.Name} {DescribeData(next)}") with
        {
            Job = next,
            Instances =
            [
                input.Decide(
                    assignment,
                    JobDecision.Move,
                    $"failed over to its standby by job {job.Id}, {DescribeData(next)}. {LostWrites(next)}"
                ) with
                {
                    Node = standbyNode.Id,
                    Ports = destination.Ports,
                    NodeChanged = standbyNode.Changed,
                    CopySnapshotTimeMs = assignment.Rollback.Copy is null ? 0 : promoted.TimeMs,
                },
            ],
        };
    }

    /// <summary>
    /// Whether the standby has less than the leader assumed when it began the failover. The standby's node then corrects the
    /// record, and the rules for a standby that is behind apply.
    /// </summary>
    private static bool LacksPromisedWrites(Job job, StepInput input, Assignment assignment, Promotion promoted)
    {
        if (assignment.History.Sync.HasAllWrites)
        {
            return promoted.Disproves(assignment.History.Sync);
        }

        return StandbyLoss.MaxMs(input.State, assignment) is not null && promoted.TimeMs < job.Get(ReportedMs);
    }

    /// <summary>
    /// Returns the time by which the instance's lease had certainly expired. A silent node may only be partitioned, so the
    /// instance may have accepted writes until then. Returns null if the instance has no lease and so may still be running.
    /// </summary>
    private static long? LeaseEndMs(StepInput input, Assignment assignment) =>
        assignment.IsLeased ? input.NowMs - (long)input.FencedFor(assignment).TotalMilliseconds : null;

    private static StepResult Start(Job job, StepInput input)
    {
        var instance = MoveJob.InstanceOf(job);
        if (input.State.Running.Assignments.Find(instance) is not { } assignment || assignment.HomeJob != job.Id)
        {
            return new StepResult(
                StepOutcome.End,
                $"{input.State.NameOf(instance)} was assigned to {job.Get(To)}, but its assignment has changed since"
            );
        }

        if (
            input.State.Running.IsServing(assignment)
            && FrozenUsers.Thaw(job, input, assignment, SnapshotTimeOf(job)) is { } thawing
        )
        {
            return thawing;
        }

        var status = input.State.Running.StatusOf(assignment);
        var oldDataText =
            $"{LostWrites(job)}. When node {job.Get(Job.From)} comes back, its old data is kept in "
            + $"homes/{instance}.moved-{job.Id}{FormerPlacements.DescribeContainers(input.State, job, assignment)}";
        if (!assignment.Wanted)
        {
            return StepResult.Done(
                $"{input.State.NameOf(instance)} is on {job.Get(To)} {DescribeData(job)}, and is stopped. {oldDataText}"
            );
        }

        if (input.State.Running.IsServing(assignment) || RunOnce.IsDone(assignment, status))
        {
            return StepResult.Done(
                $"{input.State.NameOf(instance)} runs on {job.Get(To)} {DescribeData(job)}. {oldDataText}"
            ) with
            {
                Job = job.With(ServingMs, input.State.PastMs(status!.SinceMs)),
            };
        }

        return status?.State is InstanceState.CrashLoop or InstanceState.DataLost || input.Waited > StartTimeout
            ? Fail(
                $"{input.State.NameOf(instance)} is on {job.Get(To)} {DescribeData(job)}, but is not healthy on that node: "
                    + $"{status?.Detail ?? "its node has reported nothing"}. Unless that changes, it moves back with its present "
                    + $"data when {job.Get(Job.From)} returns. {LostWrites(job)}"
            )
            : StepResult.Wait(job.Message);
    }

    /// <summary>
    /// Returns details about the writes that a failover may have lost. Returns null if the job is not a failover, has not failed
    /// over yet, or lost no writes.
    /// </summary>
    public static (InstanceId Instance, string To, long AtMs, string Writes)? LossOf(Job job)
    {
        var (snapshotMs, shutdownMs) = (job.Get(SnapshotMs), job.Get(ShutdownMs) ?? 0);
        if (
            job.Kind != Name
            || job.Get(FailedOver) is not { } instance
            || job.Get(Job.Lossless)
            || (shutdownMs > 0 && snapshotMs >= shutdownMs)
        )
        {
            return null;
        }

        return (instance, job.Get(To), snapshotMs + job.Get(AgeMs), LostWrites(job));
    }

    /// <summary>
    /// Returns the instance that the job has reassigned and that is still starting, with the time of the reassignment. Returns
    /// null for any other job, and once the start has timed out.
    /// </summary>
    public static (InstanceId Instance, string To, long AtMs)? StartingOf(Job job, long nowMs)
    {
        if (job is not { Kind: Name, IsOpen: true } || job.Get(FailedOver) is not { } instance)
        {
            return null;
        }

        var atMs = job.Get(SnapshotMs) + job.Get(AgeMs);
        return nowMs - atMs < StartTimeout.TotalMilliseconds ? (instance, job.Get(To), atMs) : null;
    }

    /// <summary>Returns null unless the job is a failover that has reassigned its instance.</summary>
    internal static FailoverRecord? FailoverOf(Job job)
    {
        if (job.Kind != Name || job.Get(FailedOver) is not { } instance)
        {
            return null;
        }

        var from = job.Get(Job.From);
        var cause = job switch
        {
            _ when job.Get(Crashed) => $"{from} had crashed",
            _ when job.Get(Lost) => $"its data on {from} was lost",
            _ when job.Get(Force) => "an operator forced the failover",
            _ when job.Get(ShutdownMs) > 0 => $"{from} was shut down",
            _ => $"{from} had failed",
        };
        return new FailoverRecord(instance, from, job.Get(To), job.Get(SnapshotMs) + job.Get(AgeMs), cause, LostWrites(job))
        {
            ServingMs = job.Get(ServingMs),
        };
    }

    private static string DescribeData(Job job) => job.Get(Job.Lossless) ? "with its mirrored data" : DescribeSnapshot(job);

    private static string DescribeSnapshot(Job job) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"with its data of {DateTimeOffset.FromUnixTimeMilliseconds(job.Get(SnapshotMs)):yyyy-MM-dd HH:mm:ss} UTC, {Age.Format(job.Get(AgeMs))} old"
        ) + (job.Get(Replaced) ? ", from before its data was replaced" : "");

    /// <summary>
    /// Describes the time range of the writes that a failover lost. After a clean shutdown, the range ends at the shutdown. After
    /// a node failure, it ends when the instance's lease expired or, if there was no lease, at the failover.
    /// </summary>
    private static string LostWrites(Job job)
    {
        var (fromMs, shutdownMs) = (job.Get(SnapshotMs), job.Get(ShutdownMs) ?? 0);
        if (shutdownMs > 0 && fromMs >= shutdownMs)
        {
            return "No write is lost";
        }

        if (job.Get(AfterRecovery))
        {
            return $"The standby was in sync until its last contact at {ClusterTimeText.Format(fromMs)}. If "
                + $"{job.Get(Job.From)} has confirmed writes after that, they are lost";
        }

        if (job.Get(Job.Unverified))
        {
            return $"Flushed writes after {ClusterTimeText.Format(fromMs)} are lost only if the disk of {job.Get(To)} was reset "
                + "to an older image. No other machine could rule that out";
        }

        if (job.Get(Job.Lossless))
        {
            return job.Get(Gated) ? "No confirmed write is lost" : "No flushed write is lost";
        }

        var failoverMs = fromMs + job.Get(AgeMs);
        var toMs = shutdownMs > 0 ? shutdownMs : Math.Max(fromMs, Math.Min(job.Get(FencedMs) ?? failoverMs, failoverMs));
        return $"Writes between {ClusterTimeText.Format(fromMs)} and {ClusterTimeText.FormatEnd(toMs)} are lost";
    }

    private static StepResult Fail(string message) => new(StepOutcome.Fail, message);
}
