using System.Collections.Immutable;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Operations;

/// <summary>
/// Restores an instance from a backup. The backup is downloaded and verified while the instance is still running. Then the
/// instance is stopped and its data folder is replaced. If the instance does not become healthy, the previous data is restored.
/// After a successful restore, followers start empty and replicate from the primary again.
/// </summary>
public static class RestoreJob
{
    internal const string FetchStep = "fetch";
    internal const string StopStep = "stop";

    private const string FollowStep = "follow";
    private const string PutStep = "put";
    private const string FetchEarlierStep = "fetch-earlier";
    private const string Name = "restore";
    private static readonly JobField<DataSource> Source = DataSource.Current;
    private static readonly JobField<string> Failure = JobField.Text("why");
    private static readonly JobField<string> Result = JobField.Text("result");
    private static readonly JobField<long?> Emptied = JobField.OptionalInteger("emptied");

    /// <summary>A notice for the operator about the restored data.</summary>
    private static readonly JobField<string> Notice = JobField.Text("notice");

    /// <summary>The id of the copy with the previous data. Empty if the previous data folder was set aside.</summary>
    private static readonly JobField<string> PreviousCopy = JobField.Text("previous");

    /// <summary>The hooks that have already run on the restored data.</summary>
    private static readonly JobField<IReadOnlyList<string>> HooksRun = JobField.List("ran");

    /// <summary>When the data snapshot before the update was taken, in cluster time.</summary>
    private static readonly JobField<long?> CopyMs = JobField.OptionalInteger("copy_ms");

    /// <summary>
    /// Set once the job has restored the data from before an update. From then on, a failure of the job does not bring the newer
    /// data back.
    /// </summary>
    private static readonly JobField<bool> RolledBack = JobField.Flag("rolled_back");

    /// <summary>A flag that is set once the restored data has replaced the instance's data.</summary>
    private static readonly JobField<bool> Swapped = JobField.Flag("swapped");

    private static readonly JobField<long> FailedBases = JobField.Integer("failed_bases");

    /// <summary>Why the database did not start from the backup that was chosen first.</summary>
    private static readonly JobField<string> FirstFailure = JobField.Text("first_failure");

    /// <summary>Set while the job undoes an attempt, if it will try an earlier base backup afterwards.</summary>
    private static readonly JobField<bool> TriesEarlier = JobField.Flag("tries_earlier");

    private const int MaxFailedBases = 2;
    private const long MsPerHour = 3_600_000;

    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReplayTimeout = TimeSpan.FromDays(1);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);

    public static readonly JobKind Kind = new(
        Name,
        [
            new(FetchStep, Fetch, WorkStep.Stop),
            new(StopStep, StopUnlessWaived, LocksSubjects: true),
            new(
                PutStep,
                (job, input) => WithRollback(job, input, SwapData(job, input, RestoreAction.Put)),
                IsFinal: true,
                LocksSubjects: true
            ),
            new("start", Start, IsFinal: true) { Locks = FollowersToReset },
            new(FollowStep, ResetFollowers, IsFinal: true) { Locks = FollowersToReset },
            // The following steps run only if the restore failed.
            new("stop-again", Stop, IsFinal: true, LocksSubjects: true),
            new("put-back", (job, input) => SwapData(job, input, RestoreAction.PutBack), IsFinal: true, LocksSubjects: true),
            new(FetchEarlierStep, FetchEarlier, IsFinal: true, LocksSubjects: true),
        ]
    );

    /// <summary>A job that only verifies that a backup can be restored.</summary>
    public static readonly JobKind Verification = new("verify", [new(FetchStep, Fetch, WorkStep.Stop)]);

    /// <param name="copies">The instance, or all its replicas with the primary first.</param>
    /// <param name="isTest">True to only verify the backup.</param>
    public static Job Create(IEnumerable<InstanceId> copies, DataSource source, bool isTest) =>
        new Job
        {
            Kind = (isTest ? Verification : Kind).Name,
            Subjects = [.. copies.Select(JobRules.SubjectOf)],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }.With(Source, source);

    /// <summary>
    /// Whether the instance was recently restored from an older copy, or assigned to a new node without its data. If so, other
    /// nodes may store data that is newer than the instance's current data.
    /// </summary>
    public static bool WasRecentlyReplaced(ClusterState state, InstanceId instance) =>
        state.Jobs.Values.Any(job =>
            job.State == JobState.Done
            && (job.Kind == Name || job.Kind == RehomeJob.Kind.Name)
            && job.Subjects.Contains(JobRules.SubjectOf(instance))
            && (
                state.Settings.OrphanedDataHours == 0
                || state.TimeMs - state.PastMs(job.ChangedMs) < state.Settings.OrphanedDataHours * MsPerHour
            )
        );

    /// <summary>
    /// Returns when the snapshot to be restored was taken. Nodes may store snapshots from several updates, and the time
    /// identifies the right one.
    /// </summary>
    public static long SnapshotTimeOf(Job job) => RestoreTasks.Find(job.Work)?.SnapshotTimeMs ?? 0;

    /// <summary>
    /// Returns the older copy of the data folder that the job restores from, or null if the job restores from another source,
    /// such as a backup.
    /// </summary>
    public static CopySource? SourceOf(Job job) => job.Kind == Name ? job.Get(Source) as CopySource : null;

    /// <summary>Returns the restore job from which the instance's current data comes, or null.</summary>
    internal static Job? LastRestoreOf(ClusterState state, InstanceId instance)
    {
        var replacedMs = BackupJob.SourceAssignment(state, instance)?.History.ReplacedMs;
        return state.Jobs.Values.LastOrDefault(job =>
            job.Kind == Name
            && job.StartedMs <= replacedMs
            && replacedMs <= job.ChangedMs
            && job.Get(Swapped)
            && !IsUndone(job)
            && JobRules.InstanceOf(job.Subjects[0])?.First == instance.First
        );
    }

    /// <summary>Returns the backup that the instance's current data comes from, or null.</summary>
    internal static PastRestore? RestoredFrom(ClusterState state, InstanceId instance) =>
        LastRestoreOf(state, instance) is { } job && !IsNamespaceCopy(job) && job.Get(Source) is BackupSource backup
            ? new PastRestore(BackupJob.SourceAssignment(state, instance)!.History.ReplacedMs, RecoveryPoint.Parse(backup.Id))
            : null;

    /// <summary>Returns how many base backups the job has given up because the database did not start from them.</summary>
    internal static int FailedBasesOf(Job job) => job.Kind == Name ? (int)job.Get(FailedBases) : 0;

    /// <summary>Whether the job was created by <see cref="NamespaceCopy"/>.</summary>
    public static bool IsNamespaceCopy(Job job) => job.Kind == Name && job.Get(Job.CloneOf).Length > 0;

    private static StepResult Fetch(Job job, StepInput input) => WithAssignment(job, input, assignment =>
        {
            if (job.Get(Source) is LiveSource)
            {
                return CloneJob.TakeSnapshot(job, input, CloneJob.OriginOf(job, assignment.Instance), (next, source) =>
                    StepResult.Wait(job.Message) with
                    {
                        Job = next.With(Source, source),
                    }
                );
            }

            var name = NodeOf(input, assignment);
            var what = IsNamespaceCopy(job) ? NameOf(job) : $"{NameOf(job)} of {assignment.DisplayName}";
            if (job.Work is not { } work)
            {
                var preUpdate = DataRollbackScheduler.CopyOf(input.State, assignment, input.StandbyOf(assignment));
                if (
                    job.Get(Source) is PreUpdateSource
                    && (preUpdate?.Node ?? assignment.Standby) is { } standbyNode
                    && !input.IsResponsive(standbyNode)
                )
                {
                    return input.Waited > UnresponsiveTimeout
                        ? StepResult.RollBack(
                            $"the node with the standby of {assignment.DisplayName} does not answer; that node may store "
                                + $"{NameOf(job)}"
                        )
                        : StepResult.Wait($"looking for {NameOf(job)} of {assignment.DisplayName}");
                }

                var task = RestoreTasks.Fetch(assignment.Instance, job.Get(Source), preUpdate?.MomentMs ?? 0);
                return StepResult.Wait($"fetching {what} to {name}") with
                {
                    Job = job with { Work = RestoreTasks.WorkOf(assignment.Node, task) },
                };
            }

            return input.ResultOf(work) switch
            {
                { State: WorkState.Done } when RestoreSiblings.AwaitDownloads(job, input) is { } wait => wait,
                { State: WorkState.Done } result => StepResult.Done($"{what} is complete: {result.Detail}") with
                {
                    Job = job.With(CopyMs, job.Get(Source) is PreUpdateSource ? SnapshotTimeOf(job) : null) with { Work = null },
                    Saved = [.. RecordsOf(job, assignment.Instance)],
                },
                { State: WorkState.Failed or WorkState.Lost } failed => StepResult.RollBack(
                    $"{what} cannot be used, and nothing was changed: {failed.Detail}"
                ),
                _ => StepResult.Wait(job.Message),
            };
        });

    /// <summary>The database stays stopped meanwhile, because the project's files may already be restored.</summary>
    private static StepResult FetchEarlier(Job job, StepInput input) => WithAssignment(job, input, assignment =>
        {
            var waiting = StepResult.Wait($"fetching an earlier backup of {assignment.DisplayName}, because {job.Get(Failure)}");
            if (job.Work is not { } work)
            {
                var task = RestoreTasks.WorkOf(assignment.Node, RestoreTasks.Fetch(assignment.Instance, job.Get(Source)));
                return waiting with { Job = job.With(FailedBases, job.Get(FailedBases) + 1) with { Work = task } };
            }

            var done = job.With(TriesEarlier, false) with { Work = null };
            return input.ResultOf(work) switch
            {
                { State: WorkState.Done } => StepResult.Done() with { Job = done.With(Failure, ""), NextStep = PutStep },
                { State: WorkState.Failed or WorkState.Lost } failed => new StepResult(
                    StepOutcome.Fail,
                    $"{assignment.DisplayName} has its previous data again: {job.Get(FirstFailure)}. {failed.Detail}"
                )
                {
                    Job = done,
                },
                _ => waiting,
            };
        });

    /// <summary>Returns what the cluster remembers of a complete download, as keys of <see cref="ClusterState.Backups"/>.</summary>
    private static IEnumerable<string> RecordsOf(Job job, InstanceId instance)
    {
        if (IsNamespaceCopy(job))
        {
            yield return CopiedData.KeyOf(job.Get(Job.CloneOf), instance.Component);
        }
        else if (job.Get(Source) is BackupSource)
        {
            yield return TestedRestores.KeyOf(instance);
        }
    }

    /// <summary>The instance may have started on its current data during the download, and accepted new writes.</summary>
    private static StepResult StopUnlessWaived(Job job, StepInput input) => WithAssignment(job, input, assignment =>
        {
            if (DataRollbackScheduler.IsWaived(job, assignment))
            {
                return StepResult.RollBack(
                    $"a later rollback keeps the data of {assignment.DisplayName}, so nothing was changed"
                );
            }

            var stop = Stop(job, input);
            return stop.Outcome == StepOutcome.Done ? RestoreSiblings.AwaitStops(job, input) ?? stop : stop;
        });

    /// <summary>Returns the assignments of the job's instance and of its other replicas.</summary>
    internal static List<Assignment> CopiesOf(Job job, StepInput input) =>
        [
            .. job
                .Subjects.Select(subject => input.State.Running.Assignments.Find(JobRules.InstanceOf(subject)!.Value))
                .OfType<Assignment>(),
        ];

    /// <summary>Stops all replicas. Otherwise a follower would take over with data that is newer than the backup.</summary>
    private static StepResult Stop(Job job, StepInput input) => WithAssignment(job, input, first =>
        {
            // The followers have stayed stopped since the first stop, so an undo does not wait for their nodes.
            List<Assignment> copies = job.Get(Failure).Length > 0 ? [first] : CopiesOf(job, input);
            if (copies.Exists(copy => copy.Wanted))
            {
                return StepResult.Wait($"stopping {first.DisplayName}") with
                {
                    Instances =
                    [
                        .. copies
                            .Where(copy => copy.Wanted)
                            .Select(copy => input.Decide(copy, JobDecision.Stop, $"job {job.Id} restores {first.DisplayName}")),
                    ],
                };
            }

            if (copies.Find(copy => !input.HasStopped(copy)) is not { } running)
            {
                return StepResult.Done();
            }

            return job.Get(Failure).Length == 0 && input.Waited > UnresponsiveTimeout && !input.IsResponsive(running.Node)
                ? StepResult.RollBack($"{NodeOf(input, running)}, which hosts {running.DisplayName}, does not answer")
                : StepResult.Wait($"waiting until {running.DisplayName} has stopped");
        });

    private static StepResult SwapData(Job job, StepInput input, RestoreAction mode) => WithAssignment(job, input, assignment =>
        {
            if (job.Work is not { } work)
            {
                return StepResult.Wait(
                    mode == RestoreAction.Put
                        ? $"replacing the data with {NameOf(job)}"
                        : $"restoring the previous data: {job.Get(Failure)}"
                ) with
                {
                    Job = job with { Work = WorkOf(assignment, mode) },
                };
            }

            var done = job with { Work = null };
            var replaced = input.Replaced(assignment, $"job {job.Id} replaced the project's data");
            return (input.ResultOf(work), mode) switch
            {
                ({ State: WorkState.Done } result, RestoreAction.Put) => StepResult.Done() with
                {
                    Job = WithPutResult(done, RestoreTaskText.ReadResult(work, result)).With(Swapped, true),
                    Instances = replaced,
                },
                ({ State: WorkState.Done } result, _) when job.Get(TriesEarlier) => StepResult.Done() with
                {
                    Job = job.Get(FailedBases) > 0 ? done : done.With(FirstFailure, FirstFailureOf(job, result)),
                    Instances = replaced,
                },
                ({ State: WorkState.Done } result, _) => new StepResult(
                    StepOutcome.Fail,
                    $"{assignment.DisplayName} has its previous data again: {job.Get(Failure)}{(result.Detail.Length > 0 ? $". {result.Detail}" : "")}"
                ) with
                {
                    Job = done,

                    // The standby may have received the restored data by now, and a failover must not start from that data.
                    Instances = job.Get(Swapped) ? replaced : [],
                },
                ({ State: WorkState.Failed or WorkState.Lost } failed, RestoreAction.Put) => StepResult.Done() with
                {
                    Job = done.With(Failure, failed.Detail),
                    NextStep = "put-back",
                },
                ({ State: WorkState.Failed } failed, _) when job.Get(PreviousCopy) is { Length: > 0 } previous => new StepResult(
                    StepOutcome.Fail,
                    $"{assignment.DisplayName} keeps the restored data. '{Suggestion.RestoreCopy.For(previous)}' brings its previous data back "
                        + $"when the node with that copy answers. The restore has failed, because {job.Get(Failure)}, and so has "
                        + $"its undo: {failed.Detail}"
                ) with
                {
                    Job = done,
                    Instances = replaced,
                },
                ({ State: WorkState.Failed or WorkState.Lost } failed, _) => new StepResult(
                    StepOutcome.Halt,
                    $"the previous data of {assignment.DisplayName} could not be restored: {failed.Detail}"
                ) with
                {
                    Job = done,
                },
                _ => StepResult.Wait(job.Message),
            };
        });

    private static Job WithPutResult(Job job, WorkResult result) =>
        (result.Copy.Length > 0 ? job.With(PreviousCopy, result.Copy) : job).With(Notice, result.Detail);

    private static string FirstFailureOf(Job job, WorkResult putBack) =>
        Clip.AtWord($"{job.Get(Failure)}. {putBack.Detail}".TrimEnd(' ', '.'), Job.MaxMessage);

    /// <summary>
    /// Adds to a step's result that the instance's data was rolled back. Records the time range of the discarded writes, and
    /// marks any pending data rollback as done.
    /// </summary>
    private static StepResult WithRollback(Job job, StepInput input, StepResult put)
    {
        if (put is not { Outcome: StepOutcome.Done, NextStep: null, Job: { } next })
        {
            return put;
        }

        var assignment = input.State.Running.Assignments.Find(MoveJob.InstanceOf(job))!;
        if (job.Get(CopyMs) is { } copyMs)
        {
            var stoppedMs = Math.Max(copyMs, StandbySchedule.StoppedAtMs(input.State, assignment) ?? input.NowMs);
            var interval =
                $"Writes from {ClusterTimeText.Format(copyMs)} to {ClusterTimeText.FormatEnd(stoppedMs)} exist only in the "
                + "previous data, which was set aside";
            next = next.With(Notice, next.Get(Notice).Length == 0 ? interval : $"{interval}. {next.Get(Notice)}");
        }

        var endsRollback =
            assignment.Rollback.ReturnTo > 0 || (job.Get(Source) is PreUpdateSource && assignment.Rollback.Copy is not null);
        if (!endsRollback)
        {
            return put with { Job = next };
        }

        var returned = input.Decide(assignment, JobDecision.DataReturned, $"job {job.Id} has rolled the project's data back");
        return put with { Job = next.With(RolledBack, true), Instances = [returned, .. put.Instances] };
    }

    private static StepResult Start(Job job, StepInput input) => WithAssignment(job, input, assignment =>
        {
            var notice = job.Get(Notice).Length > 0 ? $". {job.Get(Notice)}" : "";
            notice += job.Get(FailedBases) > 0 ? $". At first, {job.Get(FirstFailure)}" : "";
            var place =
                job.Get(PreviousCopy).Length > 0
                    ? $"as copy {job.Get(PreviousCopy)}, which '{Suggestion.RestoreCopy.For(job.Get(PreviousCopy))}' restores"
                    : $"in homes/{assignment.Instance}.moved-{job.Id} on {NodeOf(input, assignment)}";
            var (status, oldDataText) = (
                input.State.Running.StatusOf(assignment),
                $"the previous data is kept for a day {place}{notice}"
            );
            if (input.State.Running.Components[assignment.Instance.Component].Stopped)
            {
                return StepResult.Done() with
                {
                    Job = job.With(
                        Result,
                        $"{assignment.DisplayName} was restored from {NameOf(job)} and is still stopped; {oldDataText}"
                    ),
                };
            }

            if (
                !assignment.Wanted
                && (
                    assignment.Rollback.ReturnTo > 0
                    || DataRollbacks.AwaitsCopy(input.State.Running.Components[assignment.Instance.Component], assignment)
                )
            )
            {
                var result =
                    $"{assignment.DisplayName} was restored from {NameOf(job)} and starts when its update or rollback "
                    + $"allows it; {oldDataText}";
                return StepResult.Done() with { Job = job.With(Result, result) };
            }

            if (!input.IsResponsive(assignment.Node))
            {
                // Do not roll back while the node is unresponsive, because the instance may be accepting writes. The start
                // timeout restarts when the node responds again.
                return StepResult.Wait(
                    $"{NodeOf(input, assignment)}, where {assignment.DisplayName} is starting with the restored data, does not answer"
                );
            }

            // The services cannot work before their databases do, and may crash until then.
            var databases = assignment.Spec.Kind == MemberKind.Database ? [] : RestoreSiblings.DatabaseJobs(job, input);
            if (databases.Find(IsUndone) is { } undone)
            {
                return StartRollback(job, $"job {undone.Id} could not restore the project's database");
            }

            if (databases.Find(other => other is { IsOpen: true, Step: not FollowStep }) is { } replaying)
            {
                return StepResult.Wait($"waiting until job {replaying.Id} has restored the project's database");
            }

            var hasFailed =
                databases.Count == 0
                && assignment.Wanted
                && input.HasReported(assignment)
                && (
                    status?.State is InstanceState.CrashLoop or InstanceState.DataLost
                    || (IsNamespaceCopy(job) && status?.Reason == StatusReason.RemovedUsersRemain)
                );
            if (
                input.HasReported(assignment) && (input.State.Running.IsServing(assignment) || RunOnce.IsDone(assignment, status))
            )
            {
                return Check(
                    job,
                    input,
                    assignment,
                    $"{assignment.DisplayName} runs with the data of {NameOf(job)}; {oldDataText}"
                );
            }

            var timeout = assignment.Spec.Kind == MemberKind.Database ? ReplayTimeout : StartTimeout;
            if (IsNamespaceCopy(job) && assignment.Spec.Hooks.TryGetValue(HookNames.Anonymize, out var hook))
            {
                timeout += TimeSpan.FromMilliseconds(hook.TimeoutMs);
            }

            if (hasFailed || (input.Waited > timeout && status?.Reason != StatusReason.DeletingRemovedUsers))
            {
                return StartRollback(
                    job.With(TriesEarlier, hasFailed && MayTryEarlierBase(job)),
                    $"the project did not become healthy with the data of {NameOf(job)} "
                        + $"({status?.Detail ?? "its node has reported nothing"})"
                );
            }

            return StepResult.Wait($"waiting until {assignment.DisplayName} is healthy with the restored data");
        });

    /// <summary>An earlier base backup gives the same data if its archived log is replayed to the same time.</summary>
    private static bool MayTryEarlierBase(Job job) =>
        job.Get(Source) is BackupSource backup
        && RecoveryPoint.Parse(backup.Id).UntilMs is not null
        && !IsNamespaceCopy(job)
        && job.Get(FailedBases) < MaxFailedBases;

    /// <summary>
    /// Runs the post-restore hooks once the instance is running. A container's check hook cannot run earlier, because it runs
    /// inside the container. The 'thaw' hook has already run by now, before the instance was reported healthy.
    /// </summary>
    private static StepResult Check(Job job, StepInput input, Assignment assignment, string message)
    {
        if (HooksOf(assignment).Except(job.Get(HooksRun)).FirstOrDefault() is not { } hook)
        {
            return StepResult.Done() with { Job = job.With(Result, message) };
        }

        var task = new JobWork
        {
            Node = assignment.Node,
            Action = JobWork.Hook,
            Arguments = new() { Hook = hook },
        };
        var result = WorkStep.Do(job, input, task, $"the hook {hook}", StartTimeout);
        return result.Outcome switch
        {
            StepOutcome.Halt => StartRollback(job, result.Message),
            StepOutcome.Done => StepResult.Wait(job.Message) with
            {
                Job = result.Job!.With(HooksRun, [.. job.Get(HooksRun), hook]),
            },
            _ => result,
        };
    }

    private static IEnumerable<string> HooksOf(Assignment assignment)
    {
        var spec = assignment.Spec;
        if (RunOnce.AppliesTo(spec))
        {
            yield break;
        }

        if (
            spec.Hooks.ContainsKey(HookNames.CheckRestore)
            && PartAssignments.ForHook(assignment, HookNames.CheckRestore).Spec.Image is not null
        )
        {
            yield return HookNames.CheckRestore;
        }
    }

    /// <summary>Whether the job has given up, so that its instance keeps or gets back its previous data.</summary>
    internal static bool IsUndone(Job job) =>
        (job.Get(Failure).Length > 0 && !(job.IsOpen && job.Get(TriesEarlier)))
        || (!job.Get(Swapped) && job.State is not (JobState.Running or JobState.Waiting or JobState.Halted));

    private static StepResult StartRollback(Job job, string reason) =>
        job.Get(RolledBack)
            ? new StepResult(StepOutcome.Fail, $"the data was rolled back, but {reason}. {job.Get(Notice)}")
            : StepResult.Done() with
            {
                Job = (job with { Work = null }).With(Failure, reason),
                NextStep = "stop-again",
            };

    /// <summary>
    /// Empties the data folder of each follower, so that the followers replicate from the restored primary. A follower stays
    /// stopped until its folder is empty. Its data is newer than the backup, so it could break replication or take effect again
    /// if the follower were promoted.
    /// </summary>
    private static StepResult ResetFollowers(Job job, StepInput input)
    {
        var at = (int)(job.Get(Emptied) ?? 1);
        if (at >= job.Subjects.Length)
        {
            return new StepResult(StepOutcome.End, job.Get(Result));
        }

        var next = (job with { Work = null }).With(Emptied, at + 1);
        if (
            input.State.Running.Assignments.Find(JobRules.InstanceOf(job.Subjects[at])!.Value) is not { } copy
            || input.IsRemoved(copy.Node)
        )
        {
            return StepResult.Wait(job.Message) with { Job = next };
        }

        // A dead node must not keep the other followers stopped.
        if (
            JobPreemption.IsNodeDown(input.State, copy.Node)
            && FollowersToReset(job)
                .Select(subject => input.State.Running.Assignments.Find(JobRules.InstanceOf(subject)!.Value))
                .Any(other => other is not null && !JobPreemption.IsNodeDown(input.State, other.Node))
        )
        {
            return StepResult.Wait(job.Message) with
            {
                Job = job with { Work = null, Subjects = job.Subjects.RemoveAt(at).Add(job.Subjects[at]) },
            };
        }

        var result = WorkStep.Do(job, input, WorkOf(copy, RestoreAction.Empty), $"the reset of {copy.DisplayName}", StartTimeout);
        return result.Outcome == StepOutcome.Done
            ? StepResult.Wait($"{copy.DisplayName} is copying all data from its primary again") with
            {
                Job = next,
            }
            : result;
    }

    /// <summary>
    /// Returns the restore that has replaced the data of a follower's primary, if it ended before it reset that follower. While the
    /// primary's node is down, the followers have the only data that can take over.
    /// </summary>
    internal static Job? FindUnfinishedReset(ClusterState state, InstanceId follower)
    {
        var subject = JobRules.SubjectOf(follower);
        var job = state.Jobs.Values.LastOrDefault(job =>
            job.Kind == Name && job.Subjects.Contains(subject) && job.Get(Swapped) && !IsUndone(job)
        );
        return
            job is { IsOpen: false }
            && FollowersToReset(job).Contains(subject)
            && state.Running.Assignments.PrimaryOf(follower) is { } primary
            && !FollowersToReset(job).Contains(JobRules.SubjectOf(primary.Instance))
            && !JobPreemption.IsNodeDown(state, primary.Node)
            ? job
            : null;
    }

    private static IEnumerable<string> FollowersToReset(Job job) => job.Subjects.Skip((int)(job.Get(Emptied) ?? 1));

    private static string NameOf(Job job) =>
        job.Get(Source) switch
        {
            _ when IsNamespaceCopy(job) => $"a copy of {job.Get(Job.CloneOf)}",
            PreUpdateSource => "the copy from before the update",
            CopySource copy => $"copy {copy.Id}",
            BackupSource backup when job.Get(FailedBases) > 0 => $"a backup before {backup.Id[..8]} and the archived log",
            BackupSource backup => $"backup {backup.Id[..8]}",
            _ => "the current data",
        };

    internal static JobWork WorkOf(Assignment assignment, RestoreAction action) =>
        RestoreTasks.WorkOf(assignment.Node, new RestoreTask(assignment.Instance, action));

    private static StepResult WithAssignment(Job job, StepInput input, Func<Assignment, StepResult> step)
    {
        if (
            JobRules.InstanceOf(job.Subjects[0]) is not { } instance
            || input.State.Running.Assignments.Find(instance) is not { } assignment
        )
        {
            return new StepResult(StepOutcome.Fail, $"{job.Subjects[0]} no longer exists");
        }

        return input.IsRemoved(assignment.Node)
            ? new StepResult(
                StepOutcome.Fail,
                $"node {NodeOf(input, assignment)}, which hosted {input.State.NameOf(instance)}, was removed from the cluster. Run "
                    + $"'{Suggestion.BackupRestore.For(input.State, instance.First)}' to restore on another node"
            )
            : step(assignment);
    }

    private static string NodeOf(StepInput input, Assignment assignment) =>
        input.State.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value;
}
