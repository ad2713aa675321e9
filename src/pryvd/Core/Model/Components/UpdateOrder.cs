namespace Pryvd.Model.Components;

/// <summary>Whether an update stops the old process first or starts the new process first.</summary>
public enum UpdateOrder
{
    /// <summary>The component file does not set an update order. Behaves like <see cref="StopFirst"/>.</summary>
    Default,
    StopFirst,

    /// <summary>
    /// A temporary process of the new version serves requests while the old process is replaced. See <see cref="StandIns"/>.
    /// </summary>
    StartFirst,
}
