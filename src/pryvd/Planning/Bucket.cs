namespace Pryvd.Planning;

/// <summary>The action that a plan takes for an instance. Each instance gets exactly one of these actions.</summary>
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
    /// The instance is reassigned to another node. Its current node is dead or removed, and the instance has no data on that
    /// node.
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

    /// <summary>The instance runs an older version of its component's specification and must be updated.</summary>
    Update,

    /// <summary>The instance must wait, because its data is on a node that is unavailable or draining.</summary>
    WaitForHome,

    /// <summary>The instance's data is lost, and an operator must decide how to proceed.</summary>
    Lost,

    /// <summary>The instance is waiting for another operation to finish, such as the stop or start of an instance.</summary>
    Wait,
}
