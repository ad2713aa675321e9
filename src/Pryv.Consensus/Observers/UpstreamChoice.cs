namespace Pryv.Consensus.Observers;

/// <summary>
/// Chooses the node from which an observer replicates: the first candidate that has not failed recently. Each failure doubles
/// that candidate's backoff, up to a limit.
/// </summary>
public sealed class UpstreamChoice
{
    public static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);
    public static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    private Dictionary<string, (int Failures, TimeSpan Until)> _failed = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the upstream node to try now. If all candidates are in backoff, returns null and the time to wait.
    /// </summary>
    public (TreeNode? Upstream, TimeSpan Wait) Next(IReadOnlyList<TreeNode> candidates, TimeSpan now)
    {
        _failed = _failed
            .Where(f => candidates.Any(c => c.Node == f.Key))
            .ToDictionary(f => f.Key, f => f.Value, StringComparer.Ordinal);
        var free = candidates.FirstOrDefault(c => !IsLeftAlone(c.Node, now));
        return free is not null || candidates.Count == 0
            ? (free, free is null ? FirstPause : TimeSpan.Zero)
            : (null, candidates.Min(c => _failed[c.Node].Until) - now);
    }

    /// <summary>Whether a candidate that is preferred over <paramref name="current"/> may be tried again.</summary>
    public bool HasBetter(IReadOnlyList<TreeNode> candidates, string current, TimeSpan now) =>
        candidates.TakeWhile(c => c.Node != current).Any(c => !IsLeftAlone(c.Node, now));

    /// <param name="node">The id of the node that failed.</param>
    /// <param name="now">The current time on a monotonic clock.</param>
    /// <param name="jitter">
    /// A random number from 0 to 1, so that observers that lost the same upstream node do not all retry at the same time.
    /// </param>
    public void Failed(string node, TimeSpan now, double jitter)
    {
        var failures = _failed.GetValueOrDefault(node).Failures + 1;
        _failed[node] = (failures, now + Pause(failures, jitter));
    }

    /// <summary>Records a successful connection to the node, and clears its earlier failures.</summary>
    public void Served(string node) => _failed.Remove(node);

    /// <summary>Returns the backoff delay. Half of the delay is fixed, and the other half is random.</summary>
    public static TimeSpan Pause(int failures, double jitter)
    {
        var full = FirstPause * Math.Pow(2, Math.Min(failures - 1, 16));
        return (full < LongestPause ? full : LongestPause) * (0.5 + (jitter / 2));
    }

    private bool IsLeftAlone(string node, TimeSpan now) => _failed.TryGetValue(node, out var failed) && now < failed.Until;
}
