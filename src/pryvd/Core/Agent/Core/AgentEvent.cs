using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>
/// An input to the agent's state machine. When the state machine requests work through an effect, exactly one event reports the
/// result, whether the work succeeded or failed.
/// </summary>
public abstract record AgentEvent
{
    private AgentEvent() { }

    /// <param name="State">Null if the call failed, or if the guard is too old to take part in promises.</param>
    public sealed record PromisesSet(PromiserState? State, string? Error = null) : AgentEvent;

    /// <summary>A timer event. It must be delivered no later than <see cref="AgentCore.NextWakeBootMs"/>.</summary>
    public sealed record Tick : AgentEvent;

    /// <summary>This node has applied a new cluster state. The event carries the node's current assignments.</summary>
    public sealed record AssignmentsChanged(NodeAssignments Assignments) : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.ListRuns"/>: all processes that the driver tracks.</summary>
    public sealed record RunsListed(IReadOnlyList<DriverInstance> Runs) : AgentEvent;

    /// <summary>
    /// The connection to the driver was lost, or an effect failed. The agent requests the process list again after a short delay.
    /// </summary>
    public sealed record DriverFailed(string Reason) : AgentEvent;

    public sealed record RunEnded(DriverInstance Run) : AgentEvent;

    /// <summary>A container has started running, or its engine reports an error for it.</summary>
    public sealed record RunChanged(DriverInstance Run) : AgentEvent;

    /// <summary>A process requested by <see cref="AgentEffect.Start"/> has started.</summary>
    public sealed record Started(DriverInstance Run) : AgentEvent;

    /// <summary>
    /// <see cref="AgentEffect.Start"/> failed. The next process list shows whether the process was created anyway.
    /// </summary>
    public sealed record StartFailed(InstanceId Instance, long Run, string Reason, StatusReason ReasonCode = StatusReason.None)
        : AgentEvent;

    /// <summary>
    /// The installation of a version reached <see cref="VersionStage.Fetching"/> or <see cref="VersionStage.Preparing"/>.
    /// </summary>
    public sealed record VersionStaged(VersionKey Key, VersionStage Stage) : AgentEvent;

    /// <summary><see cref="AgentEffect.InstallVersion"/> succeeded.</summary>
    /// <param name="HasVolumes">Whether the version's image declares a volume for data.</param>
    public sealed record VersionInstalled(VersionKey Key, bool HasVolumes = false) : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.ReadSockets"/>.</summary>
    /// <param name="Listening">The requested ports on which the process accepts connections.</param>
    /// <param name="Connections">Identifies each open connection to one of the requested ports.</param>
    public sealed record SocketsRead(
        InstanceId Instance,
        long Run,
        IReadOnlyList<int> Listening,
        IReadOnlyList<string> Connections
    ) : AgentEvent
    {
        /// <summary>The ports on which a container listens at its loopback address.</summary>
        public IReadOnlyList<int> Loopback { get; init; } = [];

        /// <summary>The CPU time of the process and its descendants. Measured only while a requested port is closed.</summary>
        public long CpuMs { get; init; }

        /// <summary>Whether a container has an open connection to another address, such as that of its database.</summary>
        public bool IsConnected { get; init; }

        /// <summary>Whether a database listens, but refuses its clients until it has replayed its log.</summary>
        public bool IsRecovering { get; init; }
    }

    /// <summary>The result of <see cref="AgentEffect.MeasureActivity"/>.</summary>
    /// <param name="CpuMs">The CPU time that the process and its descendants have used since their start.</param>
    public sealed record ActivityMeasured(InstanceId Instance, long Run, long CpuMs, bool HasWritten, bool IsConnected)
        : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.InspectData"/>.</summary>
    /// <param name="Finding">How data was touched, or why that is unknown. Null if none was.</param>
    public sealed record DataInspected(InstanceId Instance, long Index, string? Finding) : AgentEvent
    {
        /// <summary>Whether the touched data has a restore point, since which the project has not spoken.</summary>
        public bool CanReturn { get; init; }
    }

    /// <summary>The result of <see cref="AgentEffect.TakeRestorePoint"/>.</summary>
    public sealed record RestorePointTaken(InstanceId Instance, long Version) : AgentEvent
    {
        /// <summary>Null if the data could not be copied.</summary>
        public RestorePoint? Point { get; init; }

        /// <summary>Why the update must not continue without a point, or null.</summary>
        public string? Error { get; init; }
    }

    /// <summary>The result of <see cref="AgentEffect.Forward"/>.</summary>
    /// <param name="Supported">The instances whose containers can run in their alternate slots.</param>
    internal sealed record Forwarded(long Sequence, IReadOnlySet<InstanceId> Supported) : AgentEvent;

    /// <summary><see cref="AgentEffect.InstallVersion"/> failed.</summary>
    /// <param name="IsPermanent">True if a retry cannot succeed.</param>
    public sealed record VersionFailed(VersionKey Key, string Reason, bool IsPermanent) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.CreateFolder"/>: the instance's data folder or scratch folder exists.</summary>
    /// <param name="HasRemovedUsers">Whether the folder may contain data of users who were removed from the instance.</param>
    public sealed record FolderCreated(InstanceId Instance, long Generation, bool HasRemovedUsers = false) : AgentEvent
    {
        /// <summary>Whether the data was copied while its writes were frozen. If so, the 'thaw' hook must run.</summary>
        public bool NeedsThaw { get; init; }
    }

    /// <summary>The 'release' hook was skipped, because this version has already run on the instance's current data.</summary>
    public sealed record ReleaseSkipped(InstanceId Instance, long Version, long Restart) : AgentEvent;

    /// <summary>The task was not started, because it has already finished on the instance's data.</summary>
    public sealed record TaskSkipped(Assignment Task) : AgentEvent;

    /// <summary>The conversion of a database has begun a step.</summary>
    public sealed record Converting(InstanceId Instance, string Detail) : AgentEvent;

    /// <summary>The data of a database has the major version of its image, unless there is an error.</summary>
    public sealed record Converted(InstanceId Instance, string? Error) : AgentEvent;

    /// <summary>The 'thaw' hook has finished. The error is null on success.</summary>
    public sealed record Thawed(InstanceId Instance, long Run, string? Error) : AgentEvent;

    /// <summary>
    /// The data folder of a running instance still contains data of removed users. That data must be deleted before the instance
    /// serves requests again.
    /// </summary>
    public sealed record RemovedUsersFound(InstanceId Instance) : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.DeleteRemovedUsers"/>.</summary>
    /// <param name="Error">Null if all data of the removed users was deleted.</param>
    public sealed record RemovedUsersDeleted(InstanceId Instance, long Run, string? Error) : AgentEvent;

    /// <summary><see cref="AgentEffect.CreateFolder"/> failed.</summary>
    /// <param name="DataLost">
    /// True if the data folder was created earlier, but the marker file that identifies the folder is now missing (invariant 11).
    /// </param>
    public sealed record FolderFailed(InstanceId Instance, long Generation, string Reason, bool DataLost) : AgentEvent
    {
        public StatusReason ReasonCode { get; init; }
    }

    /// <summary>An operator replaced or reset the instance's data, so the data folder is checked again immediately.</summary>
    public sealed record FolderChanged(InstanceId Instance) : AgentEvent;

    /// <summary>Follows <see cref="AgentEffect.Configure"/>: the instance's configuration was loaded or has changed.</summary>
    public sealed record Configured(InstanceId Instance, Configuration Configuration) : AgentEvent;

    /// <summary>
    /// The files of all instances reflect the cluster state at this log index. The <see cref="Configured"/> events for that state
    /// come first.
    /// </summary>
    public sealed record FilesRendered(LogIndex Index) : AgentEvent;

    /// <summary>This node's private network reflects the cluster state at this log index.</summary>
    /// <param name="Index">Null if the network is off or could not be set up.</param>
    public sealed record NetworkUpdated(LogIndex? Index) : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.NotifyReload"/>.</summary>
    /// <param name="ContentHashes">Hashes of the files that the process was told to reload.</param>
    /// <param name="Error">Empty on success.</param>
    public sealed record ReloadNotified(
        InstanceId Instance,
        long Run,
        IReadOnlyDictionary<string, string> ContentHashes,
        string Error
    ) : AgentEvent;

    /// <summary>Reports why the health checks of a process have not passed yet.</summary>
    public sealed record CheckFailing(InstanceId Instance, long Run, string Detail) : AgentEvent;

    /// <summary>The combined result of a process's health checks changed to healthy or unhealthy.</summary>
    public sealed record HealthChanged(InstanceId Instance, long Run, bool Healthy, string Detail) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Verify"/>.</summary>
    /// <param name="Error">Null when the version passed.</param>
    public sealed record Verified(InstanceId Instance, long Run, string? Error) : AgentEvent;

    /// <summary>The result of <see cref="AgentEffect.Follow"/> or <see cref="AgentEffect.ChangeRole"/>.</summary>
    /// <param name="Run">Identifies the instance's process, or null if the instance has not started yet.</param>
    /// <param name="RoleKey">Identifies which replica role was requested.</param>
    /// <param name="Error">The error message, or null on success.</param>
    public sealed record RoleTaken(InstanceId Instance, long? Run, string RoleKey, string? Error) : AgentEvent;

    /// <summary>A replica's replication position was read.</summary>
    /// <param name="IsAwaited">True if the leader may need this position in order to choose a new primary.</param>
    public sealed record PositionRead(InstanceId Instance, ReplicaPosition Position, bool IsAwaited) : AgentEvent;

    /// <summary>The leader replied to a report.</summary>
    public sealed record ReportAnswered(long Sequence, AgentReportReply Reply) : AgentEvent;

    /// <summary>Answers <see cref="AgentEffect.Report"/>: no leader accepted the report in time.</summary>
    public sealed record ReportFailed(long Sequence) : AgentEvent;

    /// <summary>A job step on this node has finished or changed its status. The leader must be notified immediately.</summary>
    public sealed record WorkChanged : AgentEvent;

    /// <summary>An operator requested a restart of a single program (part), not of its whole instance.</summary>
    public sealed record RestartRequested(InstanceId Instance) : AgentEvent;

    /// <summary>The node's capacity, placement score and tags were measured.</summary>
    public sealed record Measured(NodeMeasure Measure) : AgentEvent;

    /// <summary>
    /// The node's address has changed. Instances that start later get the new address. A running instance is not restarted as
    /// long as its health checks pass at the new address.
    /// </summary>
    public sealed record AddressChanged(AgentSelf Self) : AgentEvent;

    /// <summary>
    /// The daemon is about to stop. The agent sends the leader a final report that requests longer leases, so that instances keep
    /// running while the daemon is down.
    /// </summary>
    public sealed record StopPlanned : AgentEvent;

    /// <summary>
    /// The machine is shutting down. The agent notifies the cluster and then stops the instances as their component files
    /// specify.
    /// </summary>
    public sealed record MachineShutdown : AgentEvent;
}

/// <summary>The node's capacity, placement score and tags, as sent in each report.</summary>
/// <param name="Score">From 0 (place nothing on this node) to 100.</param>
/// <param name="Tags">Tags reported by plugin executables.</param>
public sealed record NodeMeasure(
    int CpuMillis,
    int MemoryMb,
    long DiskFreeMb,
    int Score,
    IReadOnlyDictionary<string, string> Tags
)
{
    public HomeList Homes { get; init; } = HomeList.Empty;

    public static readonly NodeMeasure Unknown = new(0, 0, 0, 100, new Dictionary<string, string>())
    {
        Homes = HomeList.NotScanned,
    };
}
