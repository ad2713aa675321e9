namespace Pryvd.Planning;

/// <summary>The action that the planner chooses for an instance. Each instance gets exactly one.</summary>
public enum Bucket
{
    /// <summary>The instance is in its desired state.</summary>
    Keep,

    /// <summary>The instance is stopped and stays stopped, because its component is stopped.</summary>
    Ignore,

    /// <summary>The instance is no longer needed and is not running, so its assignment is removed.</summary>
    Remove,

    /// <summary>The instance should not run on its current node.</summary>
    Stop,

    /// <summary>
    /// The instance is assigned to another node. Its current node is dead or was removed, and stores no data for the instance.
    /// </summary>
    ReplaceFromDead,

    /// <summary>The replica takes over from a primary that has failed.</summary>
    Promote,

    /// <summary>The instance has no node yet.</summary>
    Place,

    /// <summary>
    /// The instance must move, because its node is being drained or does not meet the requirements of the new spec.
    /// </summary>
    Move,

    /// <summary>The instance is stopped and should run again.</summary>
    Start,

    /// <summary>The instance runs an older version and must be updated.</summary>
    Update,

    /// <summary>The instance must wait, because its data is on a node that is unavailable or draining.</summary>
    WaitForHome,

    /// <summary>The instance's data is lost, and an operator must decide how to proceed.</summary>
    Lost,

    /// <summary>The instance is waiting for another operation to finish, such as the stop or start of an instance.</summary>
    Wait,
}
