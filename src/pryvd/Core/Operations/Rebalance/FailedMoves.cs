using System.Globalization;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// The moves of rebalances that have failed, so that no later one takes a project down for the same move. Ended jobs are pruned,
/// except for the last maintenance run, so each run carries the list on.
/// </summary>
internal static class FailedMoves
{
    private const long RetentionMs = 90 * 24 * 3_600_000L;
    private const int MaxCount = 100;

    private static readonly JobField<IReadOnlyList<string>> Carried = JobField.List("failed_moves");

    /// <summary>Returns the projects, each with a node to which it must not move.</summary>
    public static HashSet<(string Project, string Node)> Find(ClusterState state) =>
        [.. All(state).Select(move => (move.Project, move.Node))];

    public static Job CarryOn(Job run, ClusterState state) =>
        run.With(
            Carried,
            [
                .. All(state)
                    .Select(move => string.Create(CultureInfo.InvariantCulture, $"{move.Project},{move.Node},{move.TimeMs}")),
            ]
        );

    private static IEnumerable<FailedMove> All(ClusterState state) =>
        state
            .Jobs.Values.SelectMany(job => job.Get(Carried).Select(Parse).Append(FindFailure(state, job)))
            .OfType<FailedMove>()
            .Where(move => state.TimeMs - state.PastMs(move.TimeMs) < RetentionMs)
            .Distinct()
            .OrderByDescending(move => move.TimeMs)
            .Take(MaxCount);

    /// <summary>The last step of a failed rebalance is the failed move, or the forced one that took its instance back.</summary>
    private static FailedMove? FindFailure(ClusterState state, Job job) =>
        job is { Kind: RebalanceJob.Name, IsOpen: false }
        && job.Get(RebalanceJob.Error).Length > 0
        && job.Get(RebalanceJob.Steps) is [var move, ..]
        && BalanceJobs.FindStep(state, job) is { } step
            ? new FailedMove(move.Project, step.Get(Job.Force) ? move.From : move.To, job.ChangedMs)
            : null;

    private static FailedMove? Parse(string text) =>
        text.Split(',') is [var project, var node, var time] && long.TryParse(time, CultureInfo.InvariantCulture, out var timeMs)
            ? new FailedMove(project, node, timeMs)
            : null;

    private sealed record FailedMove(string Project, string Node, long TimeMs);
}
