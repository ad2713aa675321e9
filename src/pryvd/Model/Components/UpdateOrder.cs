namespace Pryvd.Model.Components;

/// <summary>Whether a new process starts after or before the process that it replaces stops.</summary>
public enum UpdateOrder
{
    /// <summary>The file does not say. This acts like <see cref="StopFirst"/>.</summary>
    Default,
    StopFirst,

    /// <summary>A stand-in serves while the process is replaced (<see cref="StandIns"/>).</summary>
    StartFirst,
}
