namespace Pryvd.Model.Copies;

/// <summary>The attempts to move an instance's standby for the sake of balance, since the last one that succeeded.</summary>
/// <param name="TimeMs">The cluster time at which the last one began.</param>
/// <param name="Term">The <see cref="DataHistory.StandbyTerm"/> of the last one's standby.</param>
public readonly record struct SpreadAttempts(int Count, long TimeMs, long Term)
{
    private const long FirstDelayMs = 120_000;
    private const long MaxDelayMs = 7 * 24 * 3_600_000L;

    /// <summary>An attempt may delay writes, so one that keeps failing is soon repeated only once a week.</summary>
    private const int DelayFactor = 16;

    internal bool IsRetryDue(ClusterState state, long nowMs) =>
        Count == 0 || nowMs - state.PastMs(TimeMs) >= Math.Min(MaxDelayMs, FirstDelayMs * Math.Pow(DelayFactor, Count - 1));
}
