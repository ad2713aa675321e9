using System.Collections;
using System.Collections.Immutable;

namespace Pryvd.Model;

/// <summary>A problem on a working node that needs an operator's attention. Only the node itself can detect it.</summary>
/// <param name="Subject">The affected object. Its meaning is documented for each <see cref="NodeWarningKind"/>.</param>
/// <param name="ExpiresMs">When the affected object expires or is deleted, in Unix milliseconds, or 0 for never.</param>
public sealed record NodeWarning(NodeWarningKind Kind, string Subject = "", long ExpiresMs = 0)
{
    public const int MaxSubjectLength = 256;

    public const int MaxDetailLength = 500;

    /// <summary>The cause, for operators. May be empty.</summary>
    public string Detail { get; init; } = "";

    internal bool IsOutdatedMirror => Kind == NodeWarningKind.GuardOutdated && Subject.Contains('/', StringComparison.Ordinal);

    public DateTimeOffset Expires =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ExpiresMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}

/// <summary>The kinds of node warnings. The names are stored and sent to other nodes in snake case.</summary>
public enum NodeWarningKind
{
    /// <summary>A reboot is required to complete system updates.</summary>
    RebootRequired,

    /// <summary>
    /// The process that supervises the instances was not restarted after an upgrade. <c>Subject</c> is the release that it still
    /// runs. If <c>Subject</c> is an instance id, the process is that instance's mirror. A kind of its own could not be reported
    /// right after an upgrade, when the cluster's version is still the old one.
    /// </summary>
    GuardOutdated,

    /// <summary>The private network cannot be set up. <c>Subject</c> contains the reason.</summary>
    NetworkSetupFailed,

    /// <summary>Another node is not reachable through the private network. <c>Subject</c> contains its name.</summary>
    NetworkLinkBroken,

    /// <summary>A clone of the machine was started. <c>Subject</c> contains the clone's address.</summary>
    Cloned,

    /// <summary>
    /// A Docker Compose project was migrated into the cluster, but its original containers are running again. <c>Subject</c>
    /// contains the project name.
    /// </summary>
    DockerProjectRestarted,

    /// <summary>
    /// A Podman compose project was migrated into the cluster, but its original containers are running again. <c>Subject</c>
    /// contains the project name.
    /// </summary>
    PodmanProjectRestarted,

    DashboardCertificateExpiring,

    /// <summary>An HTTPS certificate expires soon. <c>Subject</c> contains the host name.</summary>
    HttpsCertificateExpiring,

    /// <summary>The standby copy of an instance's data is out of date. <c>Subject</c> contains the instance id.</summary>
    StandbyOutdated,

    /// <summary>
    /// The node should store a standby of an instance, but the standby is missing or incomplete. <c>Subject</c> contains the
    /// instance id.
    /// </summary>
    StandbyMissing,

    /// <summary>A background task keeps failing with an unexpected error. <c>Subject</c> contains the task's name.</summary>
    InternalError,

    /// <summary>An instance crashes frequently. <c>Subject</c> contains the instance id.</summary>
    FrequentCrashes,

    /// <summary>
    /// This node may hold the latest writes of an instance that now runs elsewhere. <c>Subject</c> is the path of that data below
    /// the <c>homes</c> folder.
    /// </summary>
    DataLeftBehind,

    /// <summary>
    /// A mounted file system prevents deleting a copy of instance data. <c>Subject</c> contains the mount point.
    /// </summary>
    MountBlocksCleanup,

    /// <summary>
    /// The machine's clock differs from the cluster time. <c>Subject</c> contains the direction of the difference, and
    /// <c>Detail</c> its size.
    /// </summary>
    ClockWrong,

    LogCollectionFailed,

    MetricsExportFailed,

    TagPluginFailed,

    /// <summary>The node cannot direct connections to the serving containers of its parts.</summary>
    ForwardingFailed,

    /// <summary>The node could not save a snapshot of an instance's standby copy. <c>Subject</c> is the instance id.</summary>
    HistoryFailed,

    /// <summary>
    /// A task that processes user data in an instance is failing. <c>Subject</c> contains the instance id. <c>Detail</c> names
    /// the task but omits the error, which may contain a user's name.
    /// </summary>
    UserTaskFailed,

    /// <summary>The node stores a standby, but could not run the instance. <c>Subject</c> contains the instance id.</summary>
    StandbyNotReady,

    /// <summary>Stored data no longer matches its hashes. <c>Subject</c> contains the instance id.</summary>
    CopyDamaged,

    /// <summary>Most requests fail at this node's proxy. <c>Subject</c> contains the route's host name and path.</summary>
    RouteFailing,

    /// <summary>A stored image lacks layers. <c>Subject</c> contains the component, and <c>Detail</c> the image.</summary>
    ImageIncomplete,

    /// <summary>
    /// The log of a database does not reach the backup repository, or has a gap. <c>Subject</c> contains the instance id. For a gap,
    /// <c>ExpiresMs</c> is the cluster time from which the earlier backups do not count, so that the leader starts a new one.
    /// </summary>
    ArchiveFailed,

    /// <summary>The data of a component is not on working snapshot storage. <c>Subject</c> contains the component.</summary>
    SnapshotStorageFailed,

    /// <summary>The frequent backups of an instance's files fail. <c>Subject</c> contains the instance id.</summary>
    FrequentBackupFailed,

    /// <summary>A follower is slow to replay the log that it has received. <c>Subject</c> contains the instance id.</summary>
    ReplayLagging,

    /// <summary>A database runs with another collation version than it has recorded. <c>Subject</c> contains the instance id.</summary>
    CollationChanged,

    /// <summary>The writes of an instance are not mirrored. <c>Subject</c> contains the instance id.</summary>
    MirrorFailed,

    /// <summary>The machine cannot run instances. <c>Subject</c> is one of <see cref="MachineFaults"/>.</summary>
    MachineFault,

    /// <summary>A primary has data that its followers lack. <c>Subject</c> contains the instance id.</summary>
    NotReplicated,

    /// <summary>A follower has stopped copying its primary. <c>Subject</c> contains the instance id.</summary>
    CopyHalted,

    /// <summary>The list of warnings was truncated. <c>Subject</c> contains the number of omitted warnings.</summary>
    MoreOmitted,

    /// <summary>The mirrored standby of an instance on this node is not in sync. <c>Subject</c> contains the instance id.</summary>
    StandbyBehind,

    /// <summary>
    /// Security updates wait for their installation. <c>Subject</c> contains their number and <c>Detail</c> some names. From
    /// <c>ExpiresMs</c> on, the oldest one is overdue. Without a <c>Subject</c>, <c>Detail</c> says what else keeps the machine
    /// from being fully patched.
    /// </summary>
    SecurityUpdates,

    /// <summary>A mirrored instance was paused or killed, because its lease ran out. <c>Subject</c> contains the instance id.</summary>
    LeaseLapsed,

    /// <summary>An instance has continued after a crash without its standby's last writes. <c>Subject</c> contains the instance id.</summary>
    UnflushedWritesLost,
}

/// <summary>A bounded list of a node's warnings, compared by value.</summary>
public sealed class NodeWarnings : IReadOnlyCollection<NodeWarning>, IEquatable<NodeWarnings>
{
    public const int MaxCount = 100;

    public static readonly NodeWarnings Empty = new([]);

    private readonly ImmutableArray<NodeWarning> _items;

    private NodeWarnings(ImmutableArray<NodeWarning> items) => _items = items;

    public int Count => _items.Length;

    /// <summary>
    /// Creates a list sorted by kind. If there are too many warnings, the last entry reports how many were omitted.
    /// </summary>
    public static NodeWarnings From(IEnumerable<NodeWarning> warnings)
    {
        var all = warnings
            .Select(warning =>
                warning with
                {
                    Subject = Clip.To(warning.Subject, NodeWarning.MaxSubjectLength),
                    Detail = Clip.To(warning.Detail, NodeWarning.MaxDetailLength),
                }
            )
            .OrderBy(warning => warning.Kind != NodeWarningKind.MachineFault)
            .ThenBy(warning => warning.Kind)
            .ToList();
        if (all.Count <= MaxCount)
        {
            return new NodeWarnings([.. all]);
        }

        const int listed = MaxCount - 1;
        return new NodeWarnings([.. all.Take(listed), new NodeWarning(NodeWarningKind.MoreOmitted, $"{all.Count - listed}")]);
    }

    public bool Equals(NodeWarnings? other) => other is not null && _items.SequenceEqual(other._items);

    public override bool Equals(object? obj) => Equals(obj as NodeWarnings);

    public override int GetHashCode() => _items.Length;

    public IEnumerator<NodeWarning> GetEnumerator() => _items.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
