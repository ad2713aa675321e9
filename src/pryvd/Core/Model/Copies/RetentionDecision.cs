namespace Pryvd.Model.Copies;

/// <summary>An action, such as deletion, that a node must take on one of its copies of instance data.</summary>
/// <param name="Next">
/// The updated record of the data copy. Used by <see cref="RetentionAction.Retire"/> and <see cref="RetentionAction.Update"/>.
/// </param>
public sealed record RetentionDecision(DataCopy Copy, RetentionAction Action, DataCopy Next)
{
    /// <summary>Whether the decision could be wrong on a node that has not caught up with the leader.</summary>
    public bool NeedsCurrentState { get; init; } = Action == RetentionAction.Delete;
}

public enum RetentionAction
{
    /// <summary>Set the data folder aside by renaming it, because its instance now runs on another node.</summary>
    Retire,

    /// <summary>Store a new expiry time, or a new reason for keeping this copy of the data.</summary>
    Update,

    Delete,

    /// <summary>
    /// The data folder should be renamed or deleted, but a file system mounted inside the folder prevents this.
    /// </summary>
    Blocked,
}

/// <summary>Whether an operator may delete a copy of an instance's data.</summary>
public enum DeleteVerdict
{
    Allowed,

    /// <summary>The folder contains an instance's current data and cannot be deleted.</summary>
    Live,

    /// <summary>The folder is in use by a job, an update or standby syncs.</summary>
    InUse,

    Mounted,

    /// <summary>
    /// The folder is the last good copy of the data. Deletion is allowed only if the operator accepts the data loss.
    /// </summary>
    LastGoodCopy,
}
