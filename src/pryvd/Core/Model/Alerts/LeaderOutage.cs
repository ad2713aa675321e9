namespace Pryvd.Model.Alerts;

/// <summary>A period in which the cluster had no leader, in cluster time.</summary>
/// <param name="IncludesRestart">Whether the node that reports the period was itself not running for a part of it.</param>
public readonly record struct LeaderOutage(long SinceMs, long EndedMs, bool IncludesRestart = false);
