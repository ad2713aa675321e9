using Pryv.Internal.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Network;

namespace Pryvd.Agent.Core;

/// <summary>
/// An action that the agent's state machine asks its caller to carry out. Order matters: the write of <see cref="PersistMemory"/>
/// must be on disk before any later effect starts.
/// </summary>
public abstract record AgentEffect
{
    private AgentEffect() { }

    public sealed record PersistMemory(AgentMemory Memory) : AgentEffect;

    /// <summary>
    /// Requests the driver's process list. The result is <see cref="AgentEvent.RunsListed"/> or
    /// <see cref="AgentEvent.DriverFailed"/>.
    /// </summary>
    public sealed record ListRuns : AgentEffect;

    /// <summary>Replaces the guard's settings for promises. The result is <see cref="AgentEvent.PromisesSet"/>.</summary>
    public sealed record SetPromises(PromiseSettings Settings) : AgentEffect;

    /// <summary>
    /// Starts watching the configuration of an assigned instance. An <see cref="AgentEvent.Configured"/> event follows once the
    /// configuration is loaded, and again after each change.
    /// </summary>
    public sealed record Configure(Assignment Assignment) : AgentEffect;

    /// <summary>
    /// Fetches, unpacks and prepares a version. Answered by <see cref="AgentEvent.VersionInstalled"/> or
    /// <see cref="AgentEvent.VersionFailed"/>.
    /// </summary>
    public sealed record InstallVersion(VersionKey Key, ComponentSpec Spec, Configuration Configuration) : AgentEffect;

    /// <summary>
    /// Lists the unpacked component versions that must stay on disk; all others may be deleted. Versions that are still running
    /// are listed separately, by component name and version number.
    /// </summary>
    public sealed record KeepVersions(IReadOnlyList<VersionKey> Needed, IReadOnlyList<(string Component, long Version)> Running)
        : AgentEffect;

    /// <summary>
    /// Creates an instance's data or scratch folder. The result is <see cref="AgentEvent.FolderCreated"/> or
    /// <see cref="AgentEvent.FolderFailed"/>.
    /// </summary>
    public sealed record CreateFolder(Assignment Assignment) : AgentEffect;

    /// <summary>
    /// Cleans up after an instance that is no longer assigned to this node. The scratch folder is deleted. The data folder is
    /// retained, and its path is logged.
    /// </summary>
    /// <param name="IsLast">False if other programs of the instance are still on this node and use the shared folder.</param>
    public sealed record CleanUp(InstanceId Instance, bool IsLast = true) : AgentEffect;

    /// <summary>
    /// Starts a process. The result is <see cref="AgentEvent.Started"/> or <see cref="AgentEvent.StartFailed"/>.
    /// </summary>
    public sealed record Start(StartRequest Request) : AgentEffect
    {
        /// <summary>
        /// Describes the 'release' hook, which runs before a new version starts. Set only when the hook itself or the program
        /// that defines it is started. If the instance's data does not need the hook, the result is
        /// <see cref="AgentEvent.ReleaseSkipped"/>.
        /// </summary>
        public Assignment? Releasing { get; init; }

        /// <summary>Set if the container has commands for after its start.</summary>
        public Assignment? PostStart { get; init; }

        /// <summary>Set for a task whose end is recorded in the data folder. The start deletes that record.</summary>
        public Assignment? Task { get; init; }

        /// <summary>If true and the task is recorded as finished, the result is <see cref="AgentEvent.TaskSkipped"/>.</summary>
        public bool MaySkipTask { get; init; }
    }

    /// <summary>Records in the data folder that a task has finished.</summary>
    public sealed record RecordTask(Assignment Task) : AgentEffect;

    /// <summary>
    /// Stops a process. The exit is reported as <see cref="AgentEvent.RunEnded"/>, and a failed call as
    /// <see cref="AgentEvent.DriverFailed"/>.
    /// </summary>
    public sealed record Stop(InstanceId Instance, long Run, StopPolicy Policy) : AgentEffect
    {
        /// <summary>Set if the container has commands for before its stop.</summary>
        public Assignment? PreStop { get; init; }
    }

    /// <summary>
    /// Updates the stop policy of a running process. The process driver uses this policy when it stops the process on its own,
    /// without a request from the agent.
    /// </summary>
    public sealed record SetStop(InstanceId Instance, long Run, StopPolicy Policy) : AgentEffect;

    public sealed record SetLease(InstanceId Instance, long Run, long LeaseEndBootMs) : AgentEffect;

    /// <summary>
    /// Shortens a lease that was extended for a planned daemon restart. No event reports the result; the next process list shows
    /// the new expiry.
    /// </summary>
    public sealed record ShortenLease(InstanceId Instance, long Run, long LeaseEndBootMs) : AgentEffect;

    public sealed record Forget(InstanceId Instance, long Run) : AgentEffect;

    /// <summary>
    /// Starts the health checks of a process. Health changes are reported as <see cref="AgentEvent.HealthChanged"/>.
    /// </summary>
    public sealed record Watch(DriverInstance Run, Assignment Assignment, Configuration Configuration) : AgentEffect;

    /// <summary>
    /// Notifies a process of changed configuration files, using each file's reload signal or command. The result is
    /// <see cref="AgentEvent.ReloadNotified"/>.
    /// </summary>
    public sealed record NotifyReload(
        DriverInstance Run,
        Assignment Assignment,
        Configuration Configuration,
        IReadOnlyList<FileSpec> Changed
    ) : AgentEffect;

    /// <summary>
    /// Runs the verification check of a newly deployed version. The result is <see cref="AgentEvent.Verified"/>.
    /// </summary>
    public sealed record Verify(DriverInstance Run, Assignment Assignment, Configuration Configuration) : AgentEffect;

    /// <summary>
    /// Tells an instance to delete the data of removed users. The result is <see cref="AgentEvent.RemovedUsersDeleted"/>.
    /// </summary>
    public sealed record DeleteRemovedUsers(DriverInstance Run, Assignment Assignment) : AgentEffect;

    /// <summary>Converts the data of a stopped PostgreSQL if it has another major version than the image.</summary>
    public sealed record Convert(Assignment Assignment, Configuration Configuration) : AgentEffect;

    /// <summary>Ends a conversion early. It still reports its result.</summary>
    public sealed record CancelConversion(InstanceId Instance) : AgentEffect;

    /// <summary>Runs the 'thaw' hook. The result is <see cref="AgentEvent.Thawed"/>.</summary>
    public sealed record Thaw(DriverInstance Run, Assignment Assignment) : AgentEffect;

    /// <summary>
    /// Tells a stopped replica to copy its data from the primary. The result is <see cref="AgentEvent.RoleTaken"/>.
    /// </summary>
    public sealed record Follow(Assignment Assignment, string RoleKey) : AgentEffect;

    /// <summary>
    /// Notifies a running replica of its new role or new primary. The result is <see cref="AgentEvent.RoleTaken"/>.
    /// </summary>
    /// <param name="LeaseEndBootMs">The new lease expiry, which is set before the replica accepts writes.</param>
    public sealed record ChangeRole(DriverInstance Run, Assignment Assignment, string RoleKey, long LeaseEndBootMs) : AgentEffect;

    /// <summary>
    /// Counts an unexpected process exit, so that operators can see it. After a daemon restart, this effect may be issued again
    /// for the same exit.
    /// </summary>
    /// <param name="IsLoop">Whether the exit is part of a crash loop.</param>
    public sealed record CountRestart(InstanceId Instance, long Run, string ExitDescription, bool IsLoop) : AgentEffect;

    public sealed record Unwatch(InstanceId Instance, long Run) : AgentEffect;

    /// <summary>Reads the TCP sockets of a process. The result is <see cref="AgentEvent.SocketsRead"/>.</summary>
    /// <param name="Ports">The ports on which the process listens, as numbered inside its own network namespace.</param>
    public sealed record ReadSockets(DriverInstance Run, IReadOnlyList<int> Ports) : AgentEffect
    {
        /// <summary>If true, all sockets in the namespace count, except those on a loopback address.</summary>
        public bool HasOwnNetwork { get; init; }
    }

    /// <summary>Finds out whether a process computes, is connected, or has written to its volumes since the given time.</summary>
    public sealed record MeasureActivity(Assignment Assignment, DriverInstance Run, long SinceBootMs) : AgentEffect;

    /// <summary>Finds out whether the services at risk have touched data since the last version that succeeded.</summary>
    public sealed record InspectData(InstanceId Instance, long Index, StoppedServices Stopped) : AgentEffect;

    /// <summary>Copies the data of the given version. The result is <see cref="AgentEvent.RestorePointTaken"/>.</summary>
    /// <param name="Running">The processes that keep running. One of a removed service has no assignment.</param>
    public sealed record TakeRestorePoint(
        InstanceId Instance,
        long Version,
        IReadOnlyList<(Assignment? Program, DriverInstance Run)> Running
    ) : AgentEffect;

    /// <summary>
    /// Directs the names and ports of each part to its serving containers. A later effect replaces this one. The result is
    /// <see cref="AgentEvent.Forwarded"/>.
    /// </summary>
    internal sealed record Forward(long Sequence, IReadOnlyList<ServiceProcess> Processes) : AgentEffect;

    /// <summary>Announces that a stand-in has become the regular container, which counts as a start of its owner.</summary>
    internal sealed record Promoted(Assignment Owner) : AgentEffect;

    /// <summary>Sends a report to the leader; answered by <see cref="AgentEvent.ReportAnswered"/> or <see cref="AgentEvent.ReportFailed"/>.</summary>
    public sealed record Report(AgentReport Message, int TimeoutMs) : AgentEffect;

    /// <summary>Reports an internal error that blocks one instance. Other instances are not affected.</summary>
    public sealed record Fault(InstanceId Instance, Exception Failure) : AgentEffect;

    /// <summary>Writes a message to the daemon's log.</summary>
    public sealed record Log(bool Warning, string Message) : AgentEffect;
}
