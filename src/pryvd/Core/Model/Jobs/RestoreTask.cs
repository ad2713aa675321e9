using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>The arguments of a task that downloads data for an instance, or replaces the instance's data.</summary>
public sealed record RestoreTask(InstanceId Instance, RestoreAction Action)
{
    /// <summary>The id of the copy, or of the backup with the time up to which its archived log is replayed.</summary>
    public string Copy { get; init; } = "";

    /// <summary>The node that has the copy.</summary>
    public NodeId? Node { get; init; }

    /// <summary>Tells the copies from before several updates apart.</summary>
    public long SnapshotTimeMs { get; init; }

    public bool IsFetch => Action is RestoreAction.FetchBackup or RestoreAction.FetchCopy or RestoreAction.FetchPreUpdate;
}

public enum RestoreAction
{
    FetchBackup,
    FetchCopy,

    /// <summary>Fetches the copy that was taken before the component's last update.</summary>
    FetchPreUpdate,

    /// <summary>Replaces the instance's data with the fetched data.</summary>
    Put,

    /// <summary>Adds the fetched folders to the data of a new clone.</summary>
    Merge,

    /// <summary>Sets the instance's data aside, and leaves its folder empty.</summary>
    Empty,

    /// <summary>Undoes a restore.</summary>
    PutBack,
}
