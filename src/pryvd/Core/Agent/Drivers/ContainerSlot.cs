namespace Pryvd.Agent.Drivers;

/// <summary>
/// A part has two slots, each with its own container name, address and ports on the node. A start-first update starts the new
/// container in the free slot, where it stays.
/// </summary>
public enum ContainerSlot
{
    /// <summary>The process is not a container.</summary>
    None = 0,

    Regular = 1,

    /// <summary>The container publishes the spare ports. Its regular ports and its regular address are forwarded to it.</summary>
    Alternate = 2,
}
