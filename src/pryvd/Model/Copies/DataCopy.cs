using Pryvd.Model.Components;

namespace Pryvd.Model.Copies;

/// <summary>One copy of an instance's data on one node. Times are in milliseconds of the cluster's time.</summary>
public sealed record DataCopy
{
    public required NodeId Node { get; init; }

    /// <summary>The path below <c>homes</c>, such as <c>core/0.moved-17</c>.</summary>
    public required string Folder { get; init; }

    public required CopyRole Role { get; init; }

    /// <summary>The short id by which commands name the copy. It changes when the folder is renamed or replaced.</summary>
    public string Id { get; init; } = "";

    /// <summary>Null if the name of the folder does not start with an instance.</summary>
    public InstanceId? Instance { get; init; }

    public string Component => Folder.Split('/')[0];

    /// <summary>The subfolder with the data of a standby or a pre-update copy. Empty for all other copies.</summary>
    public string Tree { get; init; } = "";

    /// <summary>The path below <c>homes</c> that has the files of the instance.</summary>
    public string DataFolder => Tree.Length == 0 ? Folder : $"{Folder}/{Tree}";

    public CopyReason Reason { get; init; }

    /// <summary>The job that fills or has retired the folder, or that turns the standby into the home. 0 for none.</summary>
    public long Job { get; init; }

    /// <summary>Whether the data has a readable marker of this cluster.</summary>
    public bool HasMarker { get; init; }

    /// <summary>From the marker: the job that brought the data to the node on which it was the home.</summary>
    public long HomeJob { get; init; }

    /// <summary>From the marker: the generation of the assignment under which the home was created.</summary>
    public long Generation { get; init; }

    /// <summary>Equal for all copies of one history of writes. A restore starts a new lineage. 0 if unknown.</summary>
    public long Lineage { get; init; }

    /// <summary>The point in time that the data represents. 0 if unknown.</summary>
    public long TimeMs { get; init; }

    /// <summary>Null if the folder was not measured.</summary>
    public long? Bytes { get; init; }

    /// <summary>The earliest time at which the copy is deleted. Null if none is set.</summary>
    public long? ExpiresMs { get; init; }

    /// <summary>False while data is missing, as in a standby before the end of its first round.</summary>
    public bool IsComplete { get; init; } = true;

    /// <summary>True for the source of a move until the instance has been healthy on the target.</summary>
    public bool AwaitsHealth { get; init; }

    /// <summary>A mount point at or below the folder, which prevents renaming and deleting it. Empty for none.</summary>
    public string MountPoint { get; init; } = "";
}

public enum CopyRole
{
    /// <summary>The folder in which the instance runs, or ran last on this node.</summary>
    Home,

    /// <summary>The working copy of a move, a restore or a backup.</summary>
    Staging,

    Standby,

    /// <summary>The data from before an update, kept inside the folder of a standby.</summary>
    PreUpdate,

    /// <summary>A previous home, kept until it expires.</summary>
    Retired,

    /// <summary>A folder whose deletion has started.</summary>
    Trash,

    /// <summary>A folder that pryvd cannot classify. Only an operator deletes it.</summary>
    Orphaned,
}

/// <summary>Why a copy exists, where its role does not say so.</summary>
public enum CopyReason
{
    None,

    /// <summary>A move copied the data to another node.</summary>
    Moved,

    /// <summary>The instance continued without this data, so its last writes may exist only here.</summary>
    LeftBehind,

    /// <summary>A restore or an operator gave the instance other data.</summary>
    Replaced,

    /// <summary>The node no longer keeps the standby of the instance.</summary>
    FormerStandby,

    /// <summary>The instance was removed, by a lower count or with its component.</summary>
    Unassigned,

    NoMarker,

    Unreadable,

    /// <summary>The marker names another cluster or another instance.</summary>
    Foreign,

    UnknownName,
}
