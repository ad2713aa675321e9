namespace Pryvd.Model.Components;

internal enum BlockedOperation
{
    Update,
    Restart,
    Move,
    Failover,

    /// <summary>The standby is missing, and no node has the space for a new one.</summary>
    Standby,
}

/// <summary>Work on a component that cannot proceed until a person acts. The leader records it, so that every node can alert.</summary>
/// <param name="Instance">The first instance that waits.</param>
/// <param name="Reason">The reason that <c>explain</c> gives.</param>
internal sealed record Blockage(BlockedOperation Operation, InstanceId Instance, string Reason);
