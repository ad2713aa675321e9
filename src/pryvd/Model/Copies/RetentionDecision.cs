namespace Pryvd.Model.Copies;

/// <summary>The action that a node must take for one of its copies.</summary>
/// <param name="Next">The record after <see cref="RetentionAction.Retire"/> or <see cref="RetentionAction.Update"/>.</param>
public sealed record RetentionDecision(DataCopy Copy, RetentionAction Action, DataCopy Next);

public enum RetentionAction
{
    /// <summary>Rename a home that now belongs to another node.</summary>
    Retire,

    /// <summary>Store a new expiry or reason.</summary>
    Update,

    Delete,

    /// <summary>The copy is due to be retired or deleted, but a file system is mounted in it.</summary>
    Blocked,
}

/// <summary>Whether an operator may delete a copy.</summary>
public enum DeleteVerdict
{
    Allowed,

    /// <summary>The copy is the current data of an instance.</summary>
    Live,

    /// <summary>A job, an update or the standby rounds use the copy.</summary>
    InUse,

    Mounted,

    /// <summary>Allowed only if the operator accepts the loss.</summary>
    LastGoodCopy,
}
