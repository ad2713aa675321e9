using System.Diagnostics;
using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Leader;

/// <summary>Tracks how long nodes have been short of resources, and decides whether a rebalancing move may start now.</summary>
/// <param name="minDuration">
/// How long a node must be short of resources before load is moved off it. The delay filters out brief peaks.
/// </param>
internal sealed class PressureTracker(TimeSpan minDuration)
{
    /// <summary>The start of the reason of every rebalancing job.</summary>
    public const string Cause = "relief: ";

    private const long HourMs = 3_600_000;

    private static readonly JobField<bool> Rebalancing = JobField.Flag("rebalancing");

    private readonly Dictionary<NodeId, long> _since = [];

    /// <summary>Flags a job as a rebalancing move, so that it counts towards the limits on such moves.</summary>
    public static Job MarkRebalancing(Job job) => job.With(Rebalancing, true);

    /// <summary>Records which nodes are short of resources.</summary>
    /// <param name="overloaded">All nodes that are currently short of resources.</param>
    public void Update(IReadOnlyCollection<NodeId> overloaded)
    {
        foreach (var node in _since.Keys.Except(overloaded).ToList())
        {
            _since.Remove(node);
        }

        foreach (var node in overloaded)
        {
            _since.TryAdd(node, Stopwatch.GetTimestamp());
        }
    }

    public bool IsSustained(NodeId node) =>
        _since.TryGetValue(node, out var since) && Stopwatch.GetElapsedTime(since) >= minDuration;

    /// <summary>
    /// Returns true if no rebalancing move is in progress. A job that moves a user's data counts as finished as soon as the data
    /// is on the destination instance.
    /// </summary>
    public static bool HasNoActiveMove(ClusterState state) =>
        !Moves(state).Any(job => job.IsOpen && (UserMoveJob.Read(job) is null || job.Step != UserMoveJob.RetentionStep));

    /// <summary>
    /// Counts the rebalancing jobs of this kind that started in the last hour. Jobs are replicated, so the count survives a
    /// change of leader.
    /// </summary>
    public static int CountMovesInLastHour(ClusterState state, string kind) =>
        Moves(state).Count(job => job.Kind == kind && state.PastMs(job.StartedMs) > state.TimeMs - HourMs);

    private static IEnumerable<Job> Moves(ClusterState state) => state.Jobs.Values.Where(job => job.Get(Rebalancing));
}
