using System.Collections.Immutable;
using System.Globalization;
using Pryv.Consensus;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The agent's runtime state of one instance. Each change replaces the whole record.</summary>
public sealed partial record InstanceRuntime(InstanceId Instance)
{
    private const int MaxRememberedExits = 16;

    /// <summary>Null when the instance is not assigned to this node.</summary>
    public Assignment? Assignment { get; init; }

    /// <summary>The component version that the instance should run.</summary>
    public VersionKey? Version { get; init; }

    /// <summary>The most recently loaded configuration, possibly for a previous assignment. Null until the first load.</summary>
    public Configuration? LastConfiguration { get; init; }

    /// <summary>The configuration of the current assignment, or null while it is not loaded yet.</summary>
    public Configuration? Configuration =>
        LastConfiguration is { } last && (last == Configuration.None || last.IsFor(Assignment!)) ? last : null;

    /// <summary>
    /// The hashes of the configuration files that the instance's current or last process has received
    /// (<see cref="Core.Configuration.ContentHashes"/>).
    /// </summary>
    public ImmutableSortedDictionary<string, string> NotifiedHashes { get; init; } = Core.Configuration.NoHashes;

    /// <summary>Id of the process that is currently being notified of changed files.</summary>
    public long? ReloadingRun { get; init; }

    /// <summary>The log index from which the files were rendered when the latest notification began.</summary>
    public LogIndex ReloadingIndex { get; init; }

    /// <summary>The <see cref="ReloadingIndex"/> of the latest notification that has finished.</summary>
    public LogIndex ReloadedIndex { get; init; }

    /// <summary>The reason why the current process could not be notified of changed files.</summary>
    public string ReloadError { get; init; } = "";

    /// <summary>The status that the cluster has recorded for the instance since it was last assigned.</summary>
    public InstanceStatus? Recorded { get; init; }

    /// <summary>The live processes, oldest first. More than one process is an error that reconciliation corrects.</summary>
    public ImmutableList<DriverInstance> Alive { get; init; } = [];

    /// <summary>Id of a process that was already running when this daemon started.</summary>
    public long? AdoptedRun { get; init; }

    /// <summary>Set while a process is draining requests before it stops.</summary>
    public Drain? Draining { get; init; }

    /// <summary>The earliest time at which the process's sockets may be read again. Null while they are being read.</summary>
    public long? ReadSocketsAtMs { get; init; } = 0;

    /// <summary>Id of the process that was seen listening on all its routed ports.</summary>
    public long? ListeningRun { get; init; }

    internal RunListeners? Listeners { get; init; }

    internal RunActivity? Activity { get; init; }

    internal ConversionState? Conversion { get; init; }

    /// <summary>When the data was converted for this or the next run, on CLOCK_BOOTTIME.</summary>
    internal long? ConvertedAtMs { get; init; }

    internal bool IsConverting => Conversion is { Stage: not ConversionStage.Finished };

    /// <summary>The runs of a stand-in that the driver knows under the owner's id; see <see cref="PermanentStandIns"/>.</summary>
    internal ImmutableList<long> PermanentRuns { get; init; } = [];

    /// <summary>
    /// Whether requests should be routed to this process. Tracked only for instances that run several programs, or whose updates
    /// start the new process before stopping the old one.
    /// </summary>
    public bool Serves { get; init; }

    internal StandInState StandIn { get; init; } = StandInState.None;

    /// <summary>
    /// The component version and the restart count at which the 'release' hook was skipped because it was not needed.
    /// </summary>
    public (long Version, long Restart)? SkippedRelease { get; init; }

    /// <summary>The <see cref="TaskKey"/> for which this daemon has had the task recorded as finished.</summary>
    internal string RecordedTask { get; init; } = "";

    /// <summary>Whether this is a task whose end the cluster records.</summary>
    internal bool ReportsTask { get; init; }

    /// <summary>Whether this is a task that had finished before its instance came to this node.</summary>
    internal bool WasTaskSkipped =>
        Assignment is { } assignment
        && NotifiedHashes.TryGetValue(Core.Configuration.SkippedTaskKey, out var key)
        && key == TaskKey(assignment);

    /// <summary>Ids of the processes that were asked to stop.</summary>
    public ImmutableSortedSet<long> StopRequested { get; init; } = [];

    /// <summary>Ids of recently exited processes. Prevents a stale process list from marking them as alive again.</summary>
    public ImmutableList<long> Ended { get; init; } = [];

    /// <summary>
    /// Ids of exited processes whose records the process driver still stores. The records are kept until the instance starts
    /// again, so that a restarted daemon can find out how the instance last exited.
    /// </summary>
    public ImmutableList<long> RetainedExits { get; init; } = [];

    public DriverInstance? LastEnd { get; init; }

    /// <summary>
    /// Id of the last exited process that was considered for the restart count, so that no exit is counted twice.
    /// </summary>
    public long? LastCountedRun { get; init; }

    /// <summary>Id of the process that is being started.</summary>
    public long? Starting { get; init; }

    public FolderStatus Folder { get; init; } = FolderStatus.Unknown;

    public CrashHistory Crashes { get; init; } = CrashHistory.Empty;

    /// <summary>
    /// Whether this is a release step that has already succeeded in its version. It is retried without a limit, because otherwise
    /// a brief outage of its database would keep the programs that wait for it down.
    /// </summary>
    public bool HasSucceededBefore { get; init; }

    public FailedAttempt? StartFailure { get; init; }

    internal LeaseState Leases { get; init; } = LeaseState.None;

    public HealthResult? Health { get; init; }

    /// <summary>Id of the last process that was reported as healthy.</summary>
    internal long? HealthyRun { get; init; }

    /// <summary>The reason why the health checks of a starting process have not passed yet.</summary>
    public string CheckError { get; init; } = "";

    /// <summary>
    /// The failed health check result that caused a process to be stopped. The exit of that process counts as a crash.
    /// </summary>
    public HealthResult? StoppedUnhealthy { get; init; }

    internal RoleState Role { get; init; } = RoleState.None;

    /// <summary>Id of the process that an operator asked to restart.</summary>
    public long? RunToRestart { get; init; }

    /// <summary>Whether an operator has asked for another run since the last process started.</summary>
    public bool AwaitsRerun => RunToRestart == (LastEnd?.Run ?? 0);

    public ReplicaPosition? Position { get; init; }

    /// <summary>Id of the process whose health checks are active.</summary>
    public long? Watched { get; init; }

    /// <summary>Id of the process on which an update's verification check is running.</summary>
    public long? Verifying { get; init; }

    /// <summary>The result of an update's verification check, and the process that was checked.</summary>
    public HealthResult? Verified { get; init; }

    /// <summary>Needed while the data folder may contain data of users who were removed from the instance.</summary>
    internal HookState DeleteHook { get; init; } = HookState.None;

    /// <summary>Needed while the data may be frozen.</summary>
    internal HookState ThawHook { get; init; } = HookState.None;

    /// <summary>Of a whole instance: the runs of its scheduled parts whose end the cluster has not recorded yet.</summary>
    public ImmutableList<Pryv.Internal.V1.EndedRun> EndedRuns { get; init; } = [];

    /// <summary>The latest status that the agent computed.</summary>
    public LocalStatus? Status { get; init; }

    public DriverInstance? Current => Alive.Count == 0 ? null : Alive[^1];

    public bool IsIdle => Alive.Count == 0 && Starting is null && !IsConverting;

    /// <summary>
    /// Whether the instance must run once per boot and has not run since the last boot. Exit times are known only for the current
    /// boot, so a missing exit time means that it has not run yet.
    /// </summary>
    public bool AwaitsBoot =>
        Assignment is { Spec.EachBoot: true } && LastEnd is not { End: { EndedBootMs: > 0, Cause: not RunEndCause.NotStarted } };

    /// <summary>
    /// The latest time at which any lease of the instance may expire, on CLOCK_BOOTTIME. Includes renewals in progress, a
    /// lease that no process uses yet, and a lease from before this node was reinstalled.
    /// </summary>
    public long LeasedUntilMs => Math.Max(Leases.EndMs, Alive.Max(run => run.LeaseEndBootMs) ?? 0);

    /// <summary>Returns the id under which the driver knows a run.</summary>
    internal InstanceId DriverIdOf(long run) =>
        PermanentRuns.Contains(run) ? Instance with { Part = StandIns.OwnerOf(Instance.Part) } : Instance;

    public bool HasEnded(long run) => Ended.Contains(run);

    public InstanceRuntime WithAlive(DriverInstance run) =>
        HasEnded(run.Run)
            ? this
            : this with
            {
                Alive = [.. Alive.RemoveAll(r => r.Run == run.Run).Append(run).OrderBy(r => r.Run)],
            };

    public InstanceRuntime WithEnd(DriverInstance run) =>
        this with
        {
            Alive = Alive.RemoveAll(r => r.Run == run.Run),
            StopRequested = StopRequested.Remove(run.Run),
            Ended = [.. Ended.Append(run.Run).TakeLast(MaxRememberedExits)],
            RetainedExits = [.. RetainedExits.Append(run.Run).Distinct()],
            LastEnd = LastEnd is { } last && last.Run > run.Run ? last : run,
        };

    /// <summary>
    /// Whether a process was started for the instance's current placement on this node, whatever version it runs.
    /// </summary>
    public bool BelongsToAssignment(DriverInstance run) => Assignment is { } assignment && assignment.Covers(run.Generation);

    /// <summary>Whether a process runs the required component version and needs no restart.</summary>
    public bool IsUpToDate(DriverInstance run) =>
        Assignment is { } assignment
        && BelongsToAssignment(run)
        && run.SpecVersion == assignment.RunVersion
        // A part that no longer starts first has lost its spare ports, so its container must return to the regular slot.
        && (run.Slot != ContainerSlot.Alternate || assignment.Spec.StartsFirst)
        && (run.Restart >= assignment.Restart || IsRestartSkipped(assignment));

    /// <summary>
    /// Whether settings that are read only at startup have changed. A process without a recorded hash counts as up to date.
    /// </summary>
    public bool NeedsRestart =>
        Configuration is { } configuration
        && NotifiedHashes.ContainsKey(Core.Configuration.StartKey)
        && configuration.ContentHashes.ContainsKey(Core.Configuration.StartKey)
        && !configuration.HasStartSettings(NotifiedHashes);

    /// <summary>
    /// Whether this process was left running when the rest of its instance last restarted. Later configuration changes then wait
    /// for the next restart.
    /// </summary>
    private bool IsRestartSkipped(Assignment assignment) =>
        assignment.RestartsChanged
        && NotifiedHashes.GetValueOrDefault(Core.Configuration.SkippedRestartKey) == RestartKey(assignment);

    internal static string TaskKey(Assignment task) => $"{task.Generation}/{task.RunVersion}/{task.Restart}";

    public static string RestartKey(Assignment assignment) => assignment.Restart.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The status of an instance's data folder or scratch folder.</summary>
/// <param name="RecheckAtMs">
/// When the folder should be checked again. A folder that is ready is checked only when the instance next starts after this time.
/// </param>
public sealed record FolderStatus(FolderStage Stage, string Reason, int Failures, long RecheckAtMs)
{
    public static readonly FolderStatus Unknown = new(FolderStage.Unknown, "", 0, 0);

    public StatusReason ReasonCode { get; init; }
}

public enum FolderStage
{
    Unknown,
    Creating,
    Ready,
    Failed,
    DataLost,
}

/// <summary>A failed attempt, such as a start, and when to retry it.</summary>
public sealed record FailedAttempt(string Reason, int Failures, long RetryAtMs)
{
    public StatusReason ReasonCode { get; init; }
}

/// <summary>A lease that the leader granted to this node.</summary>
public sealed record GrantedLease(AssignmentStamp Stamp, long EndBootMs, long TtlMs)
{
    /// <summary>
    /// Whether the lease lasts long enough to start a process. The lease must stay valid until this node's next report to the
    /// leader can renew it.
    /// </summary>
    public bool IsFreshFor(AssignmentStamp stamp, long nowBootMs) =>
        Stamp == stamp && EndBootMs - nowBootMs >= Math.Max(1, TtlMs / 3);
}

/// <summary>The last result of a process's health checks.</summary>
public sealed record HealthResult(long Run, bool Healthy, string Detail)
{
    /// <summary>Whether the process was ever healthy.</summary>
    public bool WasHealthy { get; init; } = Healthy;

    public StatusReason ReasonCode { get; init; }
}

/// <summary>The agent's status of an instance.</summary>
public sealed record LocalStatus(
    long Generation,
    long SpecVersion,
    long Restart,
    InstanceState State,
    string Detail,
    bool HomeMade
)
{
    public const int MaxDetail = 500;

    public StatusReason ReasonCode { get; init; }

    /// <summary>The ports that are serving requests. Set only for a whole instance, not for its individual programs.</summary>
    public ServedPorts Served { get; init; } = ServedPorts.None;

    /// <summary>The names of the instance's programs that have failed and will not be restarted, separated by spaces.</summary>
    public string FailedParts { get; init; } = "";

    /// <inheritdoc cref="Assignment.DoneTasks"/>
    public string DoneTasks { get; init; } = "";

    /// <summary>
    /// Whether the status change must be reported immediately. A change that affects only the description text can wait.
    /// </summary>
    public bool IsTransitionFrom(LocalStatus? previous) =>
        previous is null || this with { Detail = previous.Detail, ReasonCode = previous.ReasonCode } != previous;
}
