namespace Pryvd.Model.Components;

/// <summary>How often an instance exited unexpectedly within the last day.</summary>
/// <param name="LastMs">Time of the last exit, in Unix milliseconds.</param>
/// <param name="Last">A readable description of the last exit.</param>
public sealed record Restarts(int Count, long LastMs, string Last);
