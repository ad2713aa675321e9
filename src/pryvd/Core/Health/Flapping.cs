using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>Recognizes a node that keeps failing and returning.</summary>
internal static class Flapping
{
    /// <summary>A node flaps from this many failures in a series.</summary>
    public const int MinFailures = 3;

    /// <summary>A series ends when the node has not failed for this long.</summary>
    public static readonly TimeSpan StableAfter = TimeSpan.FromMinutes(10);

    /// <summary>Returns the node's latest series of failures, or null if it is too short. A shutdown is no failure.</summary>
    /// <param name="history">The node's transitions, newest first.</param>
    public static FailureSeries? Find(ClusterState state, IEnumerable<NodeTransition> history)
    {
        FailureSeries? series = null;
        foreach (
            var failure in history.Where(step => step is { To: NodeState.Unreachable, Cause: not FailureDetector.ShutdownCause })
        )
        {
            var timeMs = state.PastMs(failure.TimeMs);
            if (series?.FirstMs - timeMs >= StableAfter.TotalMilliseconds)
            {
                break;
            }

            series = new FailureSeries((series?.Count ?? 0) + 1, timeMs, series?.LastMs ?? timeMs);
        }

        return series?.Count >= MinFailures ? series : null;
    }
}

/// <summary>Failures of one node in quick succession. The times are cluster times.</summary>
internal sealed record FailureSeries(int Count, long FirstMs, long LastMs)
{
    public bool IsOver(long nowMs) => nowMs - LastMs >= Flapping.StableAfter.TotalMilliseconds;
}
