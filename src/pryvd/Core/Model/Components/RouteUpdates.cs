namespace Pryvd.Model.Components;

/// <summary>How long a process waits for all nodes to stop sending it requests, before it is stopped.</summary>
public static class RouteUpdates
{
    /// <summary>Maximum wait for the nodes to confirm, so that one broken node cannot block every stop.</summary>
    public const int TimeoutMs = 10_000;

    /// <summary>
    /// Additional wait after the last node has confirmed. A proxy needs a moment to act on its reload signal, and requests that
    /// it has just forwarded need a moment to finish.
    /// </summary>
    public const int SettleMs = 500;
}
