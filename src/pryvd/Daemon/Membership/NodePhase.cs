namespace Pryvd.Membership;

/// <summary>The membership phase of a daemon, as shown by the status command.</summary>
public enum NodePhase
{
    /// <summary>The node is not in a cluster.</summary>
    New,

    /// <summary>The node is starting, or is rejoining after losing its log.</summary>
    Joining,

    Running,

    /// <summary>The node is in a cluster but has stopped because of an error.</summary>
    Stopped,
}
