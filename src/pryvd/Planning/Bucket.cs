namespace Pryvd.Planning;

/// <summary>The action that a plan takes for an instance. Each instance is in exactly one bucket.</summary>
public enum Bucket
{
    /// <summary>The instance is in its desired state.</summary>
    Keep,

    /// <summary>The instance is stopped and stays stopped, because its component is stopped.</summary>
    Ignore,

    /// <summary>The instance is surplus and not running, so its assignment is removed.</summary>
    Remove,

    /// <summary>The instance should not run on its current node.</summary>
    Stop,

    /// <summary>The instance's node is dead or removed and holds none of its data, so it is assigned to another node.</summary>
    ReplaceFromDead,

    /// <summary>The replica takes over from a primary that has failed.</summary>
    Promote,

    /// <summary>The instance has no node yet.</summary>
    Place,

    /// <summary>The instance's node is draining or does not fit its new spec.</summary>
    Move,

    /// <summary>The instance is stopped and should run again.</summary>
    Start,

    /// <summary>The instance runs an older spec.</summary>
    Update,

    /// <summary>The instance's data is on a node that is unavailable or draining (R3).</summary>
    WaitForHome,

    /// <summary>The instance's data is lost, and an operator must decide (invariant 11).</summary>
    Lost,

    /// <summary>The instance is waiting for another operation to finish, such as the stop or start of an instance.</summary>
    Wait,
}
