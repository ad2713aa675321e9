using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>One copy of an instance's data on one node. Times are in milliseconds of the cluster's time.</summary>
public sealed record DataCopy
{
    public required NodeId Node { get; init; }

    /// <summary>
    /// The folder's path relative to the node's <c>homes</c> directory, which holds all instance data. For example,
    /// <c>core/0.moved-17</c>.
    /// </summary>
    public required string Folder { get; init; }

    public required CopyRole Role { get; init; }

    /// <summary>
    /// The short id that identifies this data copy in CLI commands. The id changes when the folder is renamed or replaced.
    /// </summary>
    public string Id { get; init; } = "";

    /// <summary>The instance that owns the data, or null if the folder name does not start with an instance id.</summary>
    public InstanceId? Instance { get; init; }

    public string Component => Folder.Split('/')[0];

    /// <summary>
    /// For a standby copy or a snapshot taken before an update, the subfolder that holds the data. Otherwise empty.
    /// </summary>
    public string Tree { get; init; } = "";

    /// <summary>The path of the folder with the instance's files, relative to the node's <c>homes</c> directory.</summary>
    public string DataFolder => Tree.Length == 0 ? Folder : $"{Folder}/{Tree}";

    public CopyReason Reason { get; init; }

    /// <summary>
    /// Id of the job that concerns this folder, or 0. The job is writing the folder, has replaced its data, or is promoting it
    /// from a standby copy to the instance's data folder.
    /// </summary>
    public long Job { get; init; }

    /// <summary>Whether the folder contains a readable identification file (marker file) that names this cluster.</summary>
    public bool HasMarker { get; init; }

    /// <summary>
    /// Id of the job that moved the data to the instance's node. Read from the file that identifies the data folder.
    /// </summary>
    public long HomeJob { get; init; }

    /// <summary>
    /// The instance's generation (a number that increases when it is reassigned) when the folder was created. Read from the file
    /// that identifies the folder.
    /// </summary>
    public long Generation { get; init; }

    /// <summary>An id shared by all copies of the same data. A restore assigns a new id. 0 if unknown.</summary>
    public long Lineage { get; init; }

    /// <summary>The point in time that the data represents: it contains all earlier writes. 0 if unknown.</summary>
    public long TimeMs { get; init; }

    /// <summary>
    /// For a history snapshot, the time by which it had certainly been taken: it contains no later write. 0 for other copies.
    /// </summary>
    public long LatestTimeMs { get; init; }

    /// <summary>The folder's size in bytes, or null if it was not measured.</summary>
    public long? Bytes { get; init; }

    /// <summary>The earliest time at which this data copy may be deleted, or null if no expiry is set.</summary>
    public long? ExpiresMs { get; init; }

    /// <summary>False while data is missing, for example in a standby whose first sync has not finished.</summary>
    public bool IsComplete { get; init; } = true;

    /// <summary>
    /// True if this is the old data folder of a moved instance that has not yet become healthy on its new node.
    /// </summary>
    public bool AwaitsHealth { get; init; }

    /// <summary>The digest that the content must have, or empty if none was recorded. Known only on the copy's node.</summary>
    public string Digest { get; init; } = "";

    /// <summary>Every block has been read and found correct since this time. 0 if unknown.</summary>
    public long VerifiedMs { get; init; }

    /// <summary>Whether the content was found to differ from its digest. Such a copy is never restored.</summary>
    public bool IsDamaged { get; init; }

    /// <summary>A mount point at or below the folder, which prevents renaming and deleting it. Empty for none.</summary>
    public string MountPoint { get; init; } = "";
}

public enum CopyRole
{
    /// <summary>The instance's own data folder, which it uses now or used when it last ran on this node.</summary>
    Home,

    /// <summary>A temporary folder used by a move, a restore or a backup.</summary>
    Staging,

    Standby,

    /// <summary>A snapshot of the data from before an update, stored inside the folder of the standby copy.</summary>
    PreUpdate,

    /// <summary>
    /// An older snapshot that was kept from an earlier sync of the standby copy. It shares disk blocks with the current copy.
    /// </summary>
    History,

    /// <summary>A folder that the instance no longer uses for its data. It is kept until it expires.</summary>
    Retired,

    /// <summary>A folder whose deletion has started.</summary>
    Trash,

    /// <summary>A folder that pryvd cannot classify. Only an operator deletes it.</summary>
    Orphaned,
}

/// <summary>Why a copy of the data exists, if its <see cref="CopyRole"/> does not already say.</summary>
public enum CopyReason
{
    None,

    /// <summary>The instance was moved, and this data was copied to its new node.</summary>
    Moved,

    /// <summary>
    /// The instance was restarted on another node without this data, so its last writes may exist only in this folder.
    /// </summary>
    LeftBehind,

    /// <summary>A restore or an operator replaced the instance's data.</summary>
    Replaced,

    /// <summary>The folder was a standby copy, but this node is no longer the instance's standby node.</summary>
    FormerStandby,

    /// <summary>The instance was removed by scaling down or by deleting its component.</summary>
    Unassigned,

    /// <summary>The folder is the data folder of a clone, which started with a copy of another instance's data.</summary>
    Cloned,

    /// <summary>The folder is the data folder of an instance in a namespace, which has received another instance's data.</summary>
    Copied,

    NoMarker,

    Unreadable,

    /// <summary>The folder's metadata file says that it belongs to another cluster or another instance.</summary>
    Foreign,

    UnknownName,

    /// <summary>The standby from before the instance deleted most of its data.</summary>
    Shrunk,

    /// <summary>The standby from before the instance's data changed on the disk without a write.</summary>
    Diverged,

    /// <summary>The data from just before a deploy gave it to a new image.</summary>
    BeforeDeploy,
}
