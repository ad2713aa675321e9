namespace Pryvd.Model.Components;

/// <summary>The role of a copy among the replicas of its instance.</summary>
public enum InstanceRole
{
    /// <summary>There are no other copies.</summary>
    Alone,

    /// <summary>The copy that accepts writes. There is at most one, and it needs a lease.</summary>
    Primary,

    /// <summary>A copy that replicates from the primary and can take over.</summary>
    Follower,
}
