using System.Diagnostics;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Leader;

/// <summary>
/// Tracks which nodes have been short of resources for long enough, and whether a rebalancing move may start now (S3).
/// </summary>
/// <param name="patience">How long a node must be short of resources, so that a brief peak moves nothing.</param>
internal sealed class Pressure(TimeSpan patience)
{
    /// <summary>Prefix of the cause of every rebalancing job.</summary>
    public const string Cause = "relief: ";

    private const long HourMs = 3_600_000;

    private readonly Dictionary<NodeId, long> _since = [];

    /// <summary>Records which nodes are under pressure.</summary>
    /// <param name="isShort">All nodes that are currently short of resources.</param>
    public void Look(IReadOnlyCollection<NodeId> isShort)
    {
        foreach (var node in _since.Keys.Except(isShort).ToList())
        {
            _since.Remove(node);
        }

        foreach (var node in isShort)
        {
            _since.TryAdd(node, Stopwatch.GetTimestamp());
        }
    }

    public bool IsLong(NodeId node) => _since.TryGetValue(node, out var since) && Stopwatch.GetElapsedTime(since) >= patience;

    /// <summary>
    /// Returns true if no rebalancing move is in progress. A user move counts as finished once the user is at the new home.
    /// </summary>
    public static bool IsCalm(ClusterState state) =>
        !Moves(state).Any(job => job.IsOpen && (UserMoveJob.Read(job) is null || job.Step != UserMoveJob.AtHome));

    /// <summary>Counts the replicated jobs, so that the hourly limit survives a change of leader.</summary>
    public static int InLastHour(ClusterState state, string kind) => Moves(state).Count(job => job.Kind == kind && state.PastMs(job.StartedMs) > state.TimeMs - HourMs);

    private static IEnumerable<Job> Moves(ClusterState state) => state.Jobs.Values.Where(job => job.Cause.StartsWith(Cause, StringComparison.Ordinal));
}
