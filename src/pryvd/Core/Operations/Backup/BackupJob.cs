using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Users;

namespace Pryvd.Operations;

/// <summary>
/// Backs up instances, users and the cluster state, one item at a time, each on the node that stores it. An item is locked only
/// while it is being backed up, and items locked by other jobs are postponed. If an item fails, the job continues with the rest.
/// It then ends as failed and lists the failed items.
/// </summary>
public static class BackupJob
{
    /// <summary>The name that identifies the cluster state in a backup job.</summary>
    public const string Cluster = "cluster";

    private const string Name = "backup";

    /// <summary>The names of the instances and users to back up. The first <see cref="DoneCount"/> are finished.</summary>
    private static readonly JobField<IReadOnlyList<string>> SubjectNames = JobField.List("what");
    private static readonly JobField<long> DoneCount = JobField.Integer("at");

    /// <summary>When the backup of the current item began. The backup contains all writes before that time.</summary>
    private static readonly JobField<long> BeganMs = JobField.Integer("began_ms");
    private static readonly JobField<string> Failures = JobField.Text("failed");
    private static readonly JobField<bool> AwaitsNode = JobField.Flag("awaits_node");
    private static readonly JobField<bool> IsScheduled = JobField.Flag("scheduled");
    private static readonly JobField<bool> Repairs = JobField.Flag("repairs");
    private static readonly JobField<bool> ReadsRepository = JobField.Flag("reads_repository");

    /// <summary>The last item whose node has left the backup to its standby, and the last one that the standby has not saved.</summary>
    private static readonly JobField<string> LeftToStandby = JobField.Text("left_to_standby");
    private static readonly JobField<string> FailedOnStandby = JobField.Text("failed_on_standby");

    /// <summary>
    /// One character per finished backup, giving its result. Unlike <see cref="Failures"/>, this field is never truncated. Any
    /// character but <see cref="SavedResult"/> counts as a failure.
    /// </summary>
    private static readonly JobField<string> Results = JobField.Text("results");
    private const char SavedResult = 's';
    private const char FailedResult = 'f';
    private const string ReasonNotRecorded = "the reason was not recorded; 'pryvd backup create' retries the backup";
    private const int MaxFailuresLength = 2_000;

    /// <summary>The delays after the first and further failed attempts at the backup that an archived log needs.</summary>
    private static readonly long[] FirstBackupRetryMs = [60_000, 300_000, 900_000, 3_600_000];

    /// <summary>'backup setup' creates the repository only after it has stored the settings.</summary>
    private const long RepositorySetupMs = 30_000;

    /// <summary>How long to wait for an unresponsive node. After that, its data is skipped until the next backup.</summary>
    private static readonly TimeSpan UnresponsiveTimeout = TimeSpan.FromSeconds(30);

    /// <summary>How long to wait when other jobs have locked all items that remain to be backed up.</summary>
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Extra time that the backup waits for a stopping instance, beyond the instance's own stop timeout.</summary>
    private static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(15);

    public static readonly JobKind Kind = new(Name, [new("save", Save, WorkStep.End), new("tidy", Prune, WorkStep.End)]);

    /// <summary>Creates a backup job.</summary>
    /// <param name="names">Instances, <see cref="UserEvent.SubjectOf">users</see> and <see cref="Cluster"/>.</param>
    public static Job Create(ClusterState state, IEnumerable<string> names)
    {
        // Databases come first, because their log can then be replayed to the moment of the project's files.
        var ordered = names.OrderBy(name => JobOn(state, name) is not null).ThenByDescending(IsDatabase).ToList();

        // The backup after a change starts by itself, so a request for the cluster state waits for it instead of being refused.
        var waits =
            ordered[0] == Cluster
            && (JobOn(state, Cluster)?.Get(DeployBackups.IsAfterDeploy) ?? DeployBackups.HasUrgentChange(state));
        return new Job
        {
            Kind = Name,
            Subjects = waits ? [] : [SubjectOf(ordered[0])],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(SubjectNames, ordered)
            .With(Repairs, RepositoryDamage.Exists(state))
            .With(ReadsRepository, HasUnsearchedDamage(state));

        bool IsDatabase(string name) =>
            InstanceId.TryParse(name, out var instance) && SourceAssignment(state, instance) is { Spec.HasLog: true };
    }

    /// <summary>Creates a job for <see cref="AutomaticBackups"/>, which begins with the cluster state if that is free.</summary>
    internal static Job CreateAutomatic(ClusterState state, IReadOnlyList<string> names)
    {
        var job = Create(state, names).With(Job.Yields, true);
        return JobOn(state, Cluster) is null
            ? job.With(SubjectNames, [.. AllOf(job).OrderBy(name => name != Cluster)]) with
            {
                Subjects = [Cluster],
            }
            : job;
    }

    /// <summary>Reading the whole repository is expensive, so only one job does that for each damaged download.</summary>
    private static bool HasUnsearchedDamage(ClusterState state) =>
        RepositoryDamage.LastUnreadableMs(state) is > 0 and var foundMs
        && !state.Jobs.Values.Any(job =>
            job.StartedMs > foundMs && FindsChangedFiles(job) && job.Get(Results).Contains(SavedResult)
        );

    internal static bool FindsChangedFiles(Job job) => job.Kind == Name && job.Get(ReadsRepository);

    public static Job CreateScheduled(ClusterState state, IEnumerable<string> names) =>
        Create(state, names).With(IsScheduled, true);

    /// <summary>
    /// How long the deletion of old backups waits for a lock, which may be that of a lost machine. Only a scheduled backup waits
    /// for the default time (null), because a cluster that shares the repository may hold a lock at this time every night.
    /// </summary>
    public static TimeSpan? PruneLockTimeout(Job job) => job.Get(IsScheduled) ? null : TimeSpan.FromSeconds(20);

    /// <summary>Whether the job started on a damaged repository, and therefore relies on no earlier backup.</summary>
    internal static bool IsRepair(Job job) => job.Kind == Name && job.Get(Repairs);

    /// <summary>The index is repaired once, before the job's first backup. That deletes the old index files.</summary>
    internal static bool RepairsIndexNow(Job job, ClusterState state) =>
        IsRepair(job) && job.Get(Results).All(result => result == FailedResult) && !BackupSettings.From(state.Vars).IsAppendOnly;

    /// <summary>Whether the cluster may delete from its repository, and no backup job is about to.</summary>
    public static bool AllowsUpkeep(ClusterState state) =>
        BackupSettings.From(state.Vars) is { To.Length: > 0, IsAppendOnly: false }
        && state.Cluster is { Restoration: null or { IsDrill: false, IsFinished: true } }
        && !state.Jobs.Values.Any(job => job.IsOpen && job.Kind == Name);

    /// <summary>
    /// Returns the names of all items in a full backup. These are the cluster state and every instance that has data, unless its
    /// component file excludes it. A replicated instance is listed under the id of its first replica.
    /// </summary>
    public static IEnumerable<string> Everything(ClusterState state) =>
        state
            .Running.Assignments.All.Where(assignment =>
                assignment is { Spec: { KeepsData: true, Backup: true }, HomeMade: true }
                && !IsFinishedAndRemoved(state, assignment)
            )
            .Select(assignment => assignment.Instance.First.ToString())
            .Distinct(StringComparer.Ordinal)
            .Prepend(Cluster);

    /// <summary>Returns the instances that a full backup includes (see <see cref="Everything"/>).</summary>
    public static IEnumerable<InstanceId> Scheduled(ClusterState state) =>
        Everything(state)
            .Select(name => InstanceId.TryParse(name, out var instance) ? instance : (InstanceId?)null)
            .OfType<InstanceId>();

    /// <summary>
    /// Returns the instances that scheduled backups do not include, whether or not they are assigned to a node.
    /// </summary>
    public static IEnumerable<InstanceId> Unscheduled(ClusterState state) =>
        state
            .Running.Components.Values.SelectMany(component => component.Spec.Instances())
            .Concat(state.Running.Assignments.All.Select(assignment => assignment.Instance))
            .Select(instance => instance.First)
            .Except(Scheduled(state));

    /// <summary>
    /// Returns true for a finished run-once instance on a removed node. Such an instance has no data left to back up.
    /// </summary>
    private static bool IsFinishedAndRemoved(ClusterState state, Assignment assignment) =>
        state.Nodes.Find(assignment.Node) is null or { IsRemoved: true }
        && RunOnce.IsDone(assignment, state.Running.StatusOf(assignment));

    /// <summary>
    /// Returns the items for the next scheduled backup, least recently backed up first. Returns an empty list while another
    /// backup is running.
    /// </summary>
    /// <param name="max">Maximum number of items.</param>
    public static IReadOnlyList<string> Next(ClusterState state, int max) =>
        state.Jobs.Values.Any(job => job.IsOpen && job.Kind == Name)
            ? []
            : [.. Everything(state).OrderBy(name => state.Backups.GetValueOrDefault(name)).Take(max)];

    /// <summary>Returns the assignment from which an instance is backed up. Among replicas, the primary is preferred.</summary>
    public static Assignment? SourceAssignment(ClusterState state, InstanceId instance) =>
        state
            .Running.Assignments.ForComponent(instance.Component)
            .Where(assignment => assignment.Instance.First == instance.First)
            .OrderBy(assignment => assignment.Role == InstanceRole.Follower)
            .FirstOrDefault();

    /// <summary>
    /// Whether the instance's node may leave a job's backup to the mirrored standby, whose states need no copy and no pause.
    /// </summary>
    internal static bool MayLeaveToStandby(ClusterState state, Job job, Assignment assignment) =>
        assignment is { Standby: { } standby, History.Sync.InSync: true }
        && job.Get(LeftToStandby) != $"{assignment.Instance}"
        && !IsRepair(job)
        && !assignment.Spec.Hooks.ContainsKey(HookNames.Freeze)
        && FrequentBackupSchedule.NodeOf(state, assignment) == standby;

    /// <summary>Returns the time before which the job's current backup must have all writes.</summary>
    internal static long BeganMsOf(Job job) => job.Get(BeganMs);

    /// <summary>Returns the time of the data in an instance's last backup, or 0. A large backup ends hours after that time.</summary>
    public static long DataMsOf(ClusterState state, InstanceId instance) => RecordedBackups.DataMs(state, $"{instance.First}");

    /// <summary>Returns when the instance was last saved, or when a job last ended that may have deleted old backups.</summary>
    public static long LastChangeMs(ClusterState state, InstanceId instance) =>
        state
            .Jobs.Values.Where(job => job is { Kind: Name, IsOpen: false } && !job.Get(DeployBackups.IsAfterDeploy))
            .Select(job => job.ChangedMs)
            .Append(state.Backups.GetValueOrDefault($"{instance.First}"))
            .Max();

    /// <summary>Whether a replica's log goes to the backup repository.</summary>
    public static bool ArchivesLog(ClusterState state, Assignment replica) =>
        replica.Spec is { HasLog: true, Backup: true }
        && BackupSettings.From(state.Vars).To.Length > 0
        && state.Cluster?.Restoration is not { IsDrill: true }
        && ResidencyViolation(state, $"{replica.Instance.First}", replica.Node) is null;

    /// <summary>
    /// Returns the databases whose archived log is useless until they have a new backup: after a restore, in a new repository and
    /// after a gap. A failed attempt is repeated after a minute, and later hourly.
    /// </summary>
    public static IReadOnlyList<string> AwaitedByLogs(ClusterState state, long nowMs) =>
        [
            .. from primary in state.Running.Assignments.All
            where primary.Quorum.Holders != 0 || primary.Role == InstanceRole.Alone
            where ArchivesLog(state, primary) && state.Running.IsServing(primary)
            let name = $"{primary.Instance.First}"
            let gapMs = GapMsOf(state, primary)
            let sinceMs = Math.Max(LogStartMsOf(state, primary), gapMs <= nowMs ? gapMs : 0)
            where state.Backups.GetValueOrDefault(name) <= sinceMs && JobOn(state, name) is null
            where IsRepositoryReady(state, nowMs)
            where !state.Jobs.Values.Any(job => job.Kind == Name && job.IsOpen) && nowMs >= NextAttemptMs(state, name, sinceMs)
            from subject in UnsavedBeside(state, primary).Prepend(name)
            group subject by subject into same
            select same.Key,
        ];

    internal static bool IsRepositoryReady(ClusterState state, long nowMs) =>
        nowMs - BackupSettings.From(state.Vars).RepositorySetMs > RepositorySetupMs
        || Everything(state).Any(name => RecordedBackups.DataMs(state, name) > 0);

    /// <summary>A job that gave way to another one is no failed attempt.</summary>
    internal static long NextAttemptMs(ClusterState state, string name, long sinceMs)
    {
        var attempts = state
            .Jobs.Values.Where(job => job.Kind == Name && job.StartedMs >= sinceMs && job.Get(SubjectNames).Contains(name))
            .Where(job => job.Get(Job.YieldedTo) is null)
            .ToList();
        return attempts.Count == 0
            ? 0
            : attempts.Max(job => job.StartedMs) + FirstBackupRetryMs[Math.Min(attempts.Count, FirstBackupRetryMs.Length) - 1];
    }

    /// <summary>Without replicas, the other services keep a data folder, and the project cannot be restored without its backup.</summary>
    private static IEnumerable<string> UnsavedBeside(ClusterState state, Assignment database) =>
        from instance in Scheduled(state)
        where database.Role == InstanceRole.Alone && instance.Component == database.Spec.ProjectName
        where DataMsOf(state, instance) == 0
        select $"{instance}";

    /// <summary>Returns the time after which a database needs a backup for its log to be of use.</summary>
    public static long LogStartMsOf(ClusterState state, Assignment primary) =>
        Math.Max(primary.History.ReplacedMs, RecordedBackups.EmptyAtMs(state));

    private static long GapMsOf(ClusterState state, Assignment primary) =>
        state
            .Nodes.Find(primary.Node)
            ?.Warnings.FirstOrDefault(item =>
                item.Kind == NodeWarningKind.ArchiveFailed && item.Subject == $"{primary.Instance.First}"
            )
            ?.ExpiresMs
        ?? 0;

    private static string SubjectOf(string name) =>
        InstanceId.TryParse(name, out var instance) ? JobRules.SubjectOf(instance) : name;

    private static Job? JobOn(ClusterState state, string name, long except = 0) =>
        state.Jobs.Values.FirstOrDefault(job => job.IsOpen && job.Id != except && job.Subjects.Contains(SubjectOf(name)));

    private static StepResult Save(Job job, StepInput input)
    {
        var names = job.Get(SubjectNames);
        var at = DoneCountOf(job);
        if (at >= names.Count)
        {
            return StepResult.Done();
        }

        return job.Work is { } work ? CheckProgress(job, input, at, names[at], work) : StartNext(job, input, at, names);
    }

    private static StepResult StartNext(Job job, StepInput input, int at, IReadOnlyList<string> names)
    {
        if (names.Skip(at).FirstOrDefault(item => JobOn(input.State, item, job.Id) is null) is not { } name)
        {
            var other = JobOn(input.State, names[at], job.Id)!;
            return input.Waited > BusyTimeout
                ? Skip(job, at, names[at], $"job {other.Id} ({other.Kind}) is using it")
                : StepResult.Wait($"waiting for job {other.Id} ({other.Kind}), which is using {DisplayName(names[at])}");
        }

        var reordered =
            name == names[at]
                ? job
                : job.With(SubjectNames, [.. names.Take(at), name, .. names.Skip(at).Where(item => item != name)]);
        if (NodeOf(input, name) is not { } node || IsDeadOrRemoved(input, node))
        {
            return Skip(reordered, at, name, "the project is not on any running node");
        }

        if (ResidencyViolation(input.State, name, node) is { } violation)
        {
            return Skip(reordered, at, name, violation);
        }

        if (IsStopping(input, name))
        {
            return StepResult.Wait($"waiting for {name} to stop");
        }

        var task = new JobWork
        {
            Node = node,
            Action = UserOf(name) is null ? JobWork.Save : JobWork.UserSave,
            Arguments = new() { BackupSubject = name },
        };
        if (IsLeftToStandby(job, name))
        {
            return StartOnStandby(reordered, input, name, task);
        }

        if (input.IsResponsive(node))
        {
            if (name == Cluster)
            {
                reordered = reordered.With(DeployBackups.Fingerprint, DeployBackups.FingerprintOf(input.State));
            }

            return StepResult.Wait($"saving {DisplayName(name)} on {NameOf(input, node)}") with
            {
                Job = reordered.With(BeganMs, input.NowMs) with { Subjects = [SubjectOf(name)], Work = task },
            };
        }

        if (input.Waited > UnresponsiveTimeout)
        {
            return Skip(reordered, at, name, $"{NameOf(input, node)} is not responding");
        }

        return StepResult.Wait($"waiting for a response from {NameOf(input, node)}, which hosts {DisplayName(name)}");
    }

    private static bool IsLeftToStandby(Job job, string name) =>
        job.Get(LeftToStandby) == name && job.Get(FailedOnStandby) != name;

    private static StepResult StartOnStandby(Job job, StepInput input, string name, JobWork task) =>
        InstanceId.TryParse(name, out var instance)
        && SourceAssignment(input.State, instance) is { Standby: { } standby }
        && input.IsResponsive(standby)
            ? StepResult.Wait($"saving {name} on {NameOf(input, standby)}") with
            {
                Job = job with { Subjects = [SubjectOf(name)], Work = task with { Node = standby } },
            }
            : Repeat(job.With(FailedOnStandby, name), job.Message);

    /// <summary>Starts the current item again, on the node that the job's fields select.</summary>
    private static StepResult Repeat(Job job, string message) => StepResult.Wait(message) with { Job = job with { Work = null } };

    /// <summary>
    /// Checks that the backup repository is in a location that the component's 'stays_in' setting allows. The location is known
    /// only for a folder on a node.
    /// </summary>
    /// <returns>Why the data must not go to the repository, or null if it may.</returns>
    internal static string? ResidencyViolation(ClusterState state, string name, NodeId home)
    {
        var component = UserOf(name)?.Component ?? (InstanceId.TryParse(name, out var instance) ? instance.Component : "");
        return
            DataResidency.KeyOf(state, component) is { Length: > 0 } key
            && BackupSettings.NodeOf(BackupSettings.From(state.Vars).To) is { } repositoryNode
            && state.Nodes.FindActive(repositoryNode) is { } node
            && state.Nodes.Find(home) is { } homeNode
            && DataResidency.TagOf(homeNode, key) is var homeTag
            && homeTag != DataResidency.TagOf(node, key)
            ? $"the project's data must stay in its {key}, because {component} sets 'stays_in'. The backup repository is "
                + $"on {repositoryNode}, which is in a different location"
            : null;
    }

    /// <summary>
    /// Returns true while the instance is still stopping. The backup must wait, because operators stop an instance to get a
    /// consistent backup, and the instance may write until it has exited.
    /// </summary>
    private static bool IsStopping(StepInput input, string name) =>
        InstanceId.TryParse(name, out var instance)
        && SourceAssignment(input.State, instance) is { } assignment
        && (!assignment.Wanted || input.State.Running.Components[instance.Component].Stopped)
        && !input.HasStopped(assignment)
        && input.Waited < TimeSpan.FromMilliseconds(assignment.Spec.MaxStopMs) + StopMargin;

    /// <summary>
    /// Checks the progress of the running backup. Fails the job if the cluster has been restored since the job started, which
    /// changes the cluster's epoch. A cluster backup includes the unfinished job that created it, and that job must not resume
    /// after a restore.
    /// </summary>
    private static StepResult CheckProgress(Job job, StepInput input, int at, string name, JobWork work) =>
        !work.Id.StartsWith($"{input.State.Cluster?.Epoch}-", StringComparison.Ordinal)
            ? new StepResult(StepOutcome.Fail, "the cluster was recovered or restored after the job started")
            : input.ResultOf(work) switch
            {
                { State: WorkState.Done } result => Next(job, at, SavedResult, $"saved {DisplayName(name)}: {result.Detail}") with
                {
                    Saved = UserOf(name) is null ? [name] : [],
                    SavedDataMs = job.Get(BeganMs),
                },
                { Code: WorkResult.LeftToStandby } => Repeat(job.With(LeftToStandby, name), job.Message),
                { State: WorkState.Failed or WorkState.Lost } result when IsLeftToStandby(job, name) => Repeat(
                    job.With(FailedOnStandby, name),
                    $"saving the live data of {name}, because its standby was not saved: {result.Detail}"
                ),
                { State: WorkState.Failed or WorkState.Lost } result => Skip(job, at, name, result.Detail),
                _ when IsLeftToStandby(job, name) && IsDeadOrRemoved(input, work.Node) => Repeat(
                    job.With(FailedOnStandby, name),
                    job.Message
                ),
                _ when IsDeadOrRemoved(input, work.Node) => AwaitNode(job, input, at, name, NameOf(input, work.Node)),
                _ => StepResult.Wait($"saving {DisplayName(name)} on {NameOf(input, work.Node)}") with
                {
                    Job = job.Get(AwaitsNode) ? job.With(AwaitsNode, false) : null,
                },
            };

    /// <summary>A backup outlives a restart of its daemon. Setting the flag changes the job, so the wait counts from the node's death.</summary>
    private static StepResult AwaitNode(Job job, StepInput input, int at, string name, string node) =>
        CanFailOver(input.State, name) || (job.Get(AwaitsNode) && input.Waited > UnresponsiveTimeout)
            ? Skip(job, at, name, $"{node} is dead")
            : StepResult.Wait($"waiting for {node}, which stopped responding while it saved {DisplayName(name)}") with
            {
                Job = job.Get(AwaitsNode) ? null : job.With(AwaitsNode, true),
            };

    /// <summary>The job's lock would delay the failover of such an instance, and its backups on the next node.</summary>
    private static bool CanFailOver(ClusterState state, string name) =>
        InstanceId.TryParse(name, out var instance)
        && SourceAssignment(state, instance) is { Standby: not null } or { Spec.IsReplicated: true };

    /// <summary>
    /// Deletes old backups. A failure does not fail the job, because leftover backups are harmless. Newly found damage does,
    /// because the job's own backups may rely on the missing data. In an append-only repository, the node only looks for damage.
    /// </summary>
    private static StepResult Prune(Job job, StepInput input)
    {
        var result = job.Work is { } work ? input.ResultOf(work) : null;
        var settings = BackupSettings.From(input.State.Vars);

        if (result?.Code == WorkResult.DamagedRepository && !IsRepair(job))
        {
            return End(job, $", but these backups may not be complete. {result.Detail}") with { Outcome = StepOutcome.Fail };
        }

        // Deleting locks the whole repository, so the backups that start by themselves leave it to the next scheduled one.
        var isAfterDeploy = job.Get(DeployBackups.IsAfterDeploy);
        if (
            (settings.To.Length == 0 && settings.Keep.Length == 0)
            || (isAfterDeploy && (settings.Keep.Length == 0 || settings.Schedule.Length > 0))
            || (job.Get(Job.Yields) && !IsRepair(job))
            || result is { State: not WorkState.Running }
            || (job.Work is { } current && IsDeadOrRemoved(input, current.Node))
        )
        {
            var end = End(
                job,
                result switch
                {
                    null => job.Work is null
                        ? ""
                        : "; old backups may not have been deleted, because the node that was deleting them is dead",
                    { State: WorkState.Done, Detail: "" } => "",
                    { State: WorkState.Done } => $"; {result.Detail}",
                    _ when settings.IsAppendOnly => $"; the repository was not checked: {result.Detail}",
                    _ => $"; old backups were not deleted: {result.Detail}",
                }
            );
            return result is { State: WorkState.Done } && RepositoryDamage.IsIncomplete(input.State)
                ? end with
                {
                    Saved = [RepositoryDamage.EndedKey],
                }
                : end;
        }

        var doing = StepResult.Wait(settings.IsAppendOnly ? "checking the repository" : "deleting old backups");
        return job.Work is null
            ? doing with
            {
                Job = job with
                {
                    Work = new JobWork { Node = input.Leader, Action = JobWork.Prune },
                },
            }
            : doing;
    }

    private static StepResult End(Job job, string more)
    {
        var (names, failures) = (job.Get(SubjectNames), Lines(job, Failures));
        var failed = job.Get(Results).Count(result => result != SavedResult);
        return failed == 0
            ? new StepResult(StepOutcome.End, $"saved {JobMessages.Names([.. names.Select(DisplayName)])}{more}")
            : new StepResult(
                StepOutcome.Fail,
                $"saved {names.Count - failed} of {names.Count}; not saved: {string.Join("; ", failures)}{more}"
            );
    }

    /// <summary>
    /// Returns the name and the error of everything whose latest backup failed. Instances that no longer exist are omitted.
    /// </summary>
    public static IEnumerable<(string Name, string Why)> FailedBackups(ClusterState state)
    {
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var job in state.Jobs.Values.Reverse().Where(job => job.Kind == Name))
        {
            foreach (var (name, result) in Finished(job))
            {
                if (seen.Add(name) && result != SavedResult && StillExists(state, name))
                {
                    yield return (name, FailureOf(job, name) ?? ReasonNotRecorded);
                }
            }
        }
    }

    /// <summary>False for an instance that was deleted. No later backup could end an alert about such an instance.</summary>
    private static bool StillExists(ClusterState state, string name) =>
        !InstanceId.TryParse(name, out var instance) || SourceAssignment(state, instance) is not null;

    private static IEnumerable<(string Name, char Result)> Finished(Job job) => job.Get(SubjectNames).Zip(job.Get(Results));

    private static string? FailureOf(Job job, string name) =>
        Array
            .Find(Lines(job, Failures), line => line.StartsWith($"{DisplayName(name)}: ", StringComparison.Ordinal))
            ?[(DisplayName(name).Length + 2)..];

    private static string[] Lines(Job job, JobField<string> field) =>
        job.Get(field).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static int DoneCountOf(Job job) => (int)job.Get(DoneCount);

    /// <summary>Returns everything that the job backs up. Its subjects have only the current item.</summary>
    public static IReadOnlyList<string> AllOf(Job job) => job.Get(SubjectNames);

    internal static bool HasSaved(Job job, string name) =>
        Finished(job).Any(item => item.Name == name && item.Result == SavedResult);

    internal static bool AwaitsSave(Job job, string name) => job.Get(SubjectNames).Skip(DoneCountOf(job)).Contains(name);

    public static string DisplayName(string name) => name == Cluster ? "the cluster's state" : UserOf(name)?.Key ?? name;

    /// <summary>
    /// If the name refers to one user's backup, returns the component and the user's key. Otherwise returns null.
    /// </summary>
    public static (string Component, string Key)? UserOf(string name) =>
        name.Split('/') is [_, var component, var key] && name.StartsWith(UserEvent.Subject, StringComparison.Ordinal)
            ? (component, key)
            : null;

    private static StepResult Next(Job job, int at, char result, string message) =>
        StepResult.Wait(message) with
        {
            Job = (job with { Work = null, Subjects = [] }).With(Results, job.Get(Results) + result).With(DoneCount, at + 1),
        };

    private static StepResult Skip(Job job, int at, string name, string reason)
    {
        var failure = $"{DisplayName(name)}: {reason.ReplaceLineEndings(" ")}";
        var next = Next(job, at, FailedResult, $"not saved: {failure}");
        return next with
        {
            Job = next.Job!.With(Failures, Clip.AtWord($"{job.Get(Failures)}\n{failure}".Trim('\n'), MaxFailuresLength)),
        };
    }

    private static NodeId? NodeOf(StepInput input, string name)
    {
        if (name == Cluster)
        {
            return input.Leader;
        }

        if (UserOf(name) is { } user)
        {
            return input.HomeOf(user.Component, user.Key) is { } home
                ? input.State.Running.Assignments.ServingOf(home)?.Node
                : null;
        }

        return InstanceId.TryParse(name, out var instance) ? SourceAssignment(input.State, instance)?.Node : null;
    }

    private static bool IsDeadOrRemoved(StepInput input, NodeId node) =>
        input.IsRemoved(node) || input.State.Nodes.Find(node)?.State == NodeState.Dead;

    private static string NameOf(StepInput input, NodeId node) => input.State.Nodes.Find(node)?.Name ?? node.Value;
}
