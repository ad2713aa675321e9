using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Commands;

/// <summary>Keeps the run history of instances that have a cron schedule. Between runs, their Wanted flag is false.</summary>
internal static class ScheduledRuns
{
    /// <summary>Maximum number of past executions that are retained per instance.</summary>
    private const int MaxPastRuns = 10;

    private const int MaxFailureLength = 200;

    private const long FrequentIntervalMs = 1_800_000;

    /// <summary>
    /// Whether the instance runs more than twice an hour, and its last run succeeded. Its starts and stops then emit no events,
    /// because they would push all other events out.
    /// </summary>
    public static bool IsRoutine(StateTransaction transaction, Assignment item) =>
        transaction.State.Cluster is { ClusterVersion: >= FeatureVersions.QuietFrequentRuns }
        && item.Runs is [.., var earlier, { Failure: "" } last]
        && last.StartMs - earlier.StartMs < FrequentIntervalMs
        && transaction.TimeMs - last.StartMs < 2 * FrequentIntervalMs;

    public static bool IsRoutine(StateTransaction transaction, Assignment item, InstanceState state) =>
        state is InstanceState.Pending or InstanceState.Starting or InstanceState.Healthy or InstanceState.Stopped
        && IsRoutine(transaction, item);

    /// <summary>
    /// Initializes the schedule of an instance that was just assigned to a node. The instance waits for its next scheduled time,
    /// unless an execution on its previous node was interrupted and must be repeated.
    /// </summary>
    public static Assignment Placed(StateTransaction transaction, Assignment placed, Assignment? old) =>
        placed.Spec.Schedule is null
            ? WithPartRuns(placed, old)
            : placed with
            {
                Wanted = old is { Wanted: true, Spec.Schedule: not null } && !IsOver(transaction, old),
                ScheduleCheckedMs = old is { ScheduleCheckedMs: > 0 } ? old.ScheduleCheckedMs : transaction.TimeMs,
                Runs = old?.Runs ?? [],
            };

    public static Assignment Started(StateTransaction transaction, Assignment item) =>
        item.Spec.Schedule is null
            ? item with
            {
                Wanted = true,
            }
            : item with
            {
                Wanted = true,
                Restart = transaction.Index.Value,
                ScheduleCheckedMs = transaction.TimeMs,
            };

    public static Assignment Stopped(StateTransaction transaction, Assignment item)
    {
        if (item.Spec.Schedule is null)
        {
            return item with { Wanted = false };
        }

        var status = transaction.State.Running.StatusOf(item);
        var failure = "";
        if (!RunOnce.IsDone(item, status))
        {
            failure = RunOnce.HasFailedPermanently(item, status) ? status!.Detail : "it was stopped before it had ended";
        }

        var run = new PastRun(item.ScheduleCheckedMs, IsOver(transaction, item) ? status!.SinceMs : transaction.TimeMs, failure);
        return item with { Wanted = false, ScheduleCheckedMs = transaction.TimeMs, Runs = Append(item.Runs, run) };
    }

    /// <summary>
    /// Applies a change of an instance's cron schedule. Runs that were due before the change are skipped. If the instance had no
    /// schedule before, it is stopped.
    /// </summary>
    public static Assignment Updated(StateTransaction transaction, Assignment old, Assignment next) =>
        next.Spec.Schedule == old.Spec.Schedule
            ? WithPartRuns(next, old)
            : next with
            {
                Wanted = next.Wanted && old.Spec.Schedule is not null,
                ScheduleCheckedMs = next.Spec.Schedule is null ? 0 : transaction.TimeMs,
                Runs = next.Spec.Schedule is null ? [] : next.Runs,
            };

    /// <summary>
    /// Resumes the schedule of a stopped component. Executions that were due while the component was stopped are skipped.
    /// </summary>
    public static void Resume(StateTransaction transaction, Component component)
    {
        foreach (
            var item in component.Spec.Schedule is null
                ? []
                : transaction
                    .State.Running.Assignments.ForComponent(component.Name)
                    .Where(item => !item.Wanted && item.ScheduleCheckedMs > 0)
                    .ToList()
        )
        {
            transaction.Put(item with { ScheduleCheckedMs = transaction.TimeMs, Changed = transaction.Index });
        }
    }

    public static IReadOnlyList<PastRun> Append(IReadOnlyList<PastRun> runs, PastRun run) =>
        [.. runs.TakeLast(MaxPastRuns - 1), run with { Failure = Clip.To(run.Failure, MaxFailureLength) }];

    private static Assignment WithPartRuns(Assignment next, Assignment? old) =>
        old is { PartSchedules.Count: > 0 } ? next with { PartSchedules = PartRuns.Retain(old, next.Spec) } : next;

    private static bool IsOver(StateTransaction transaction, Assignment item) =>
        transaction.State.Running.StatusOf(item) is var status
        && (RunOnce.IsDone(item, status) || RunOnce.HasFailedPermanently(item, status));
}
