namespace Pryvd.Model.Components;

/// <summary>The replication role of an instance's replica.</summary>
public enum InstanceRole
{
    /// <summary>The instance has no other replicas.</summary>
    Alone,

    /// <summary>The replica that accepts writes. An instance has at most one primary, and the primary needs a lease.</summary>
    Primary,

    /// <summary>A replica that copies data from the primary and can be promoted to primary.</summary>
    Follower,
}
