using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>
/// One run of the maintenance window. It changes nothing by itself: it starts an ordinary roll, ordinary deploys and a rebalance,
/// and waits for each. It never waits for an operator.
/// </summary>
internal static class MaintenanceJob
{
    public const string PatchStep = "patch";
    public const string RebalanceStep = "rebalance";

    private static readonly JobField<long> OpenedMs = JobField.Integer("opened_ms");

    /// <summary>When the last earlier run started that was neither skipped nor stopped.</summary>
    private static readonly JobField<long> EarlierSuccessMs = JobField.Integer("earlier_success_ms");

    /// <summary>The leader's time can step back a little, just after it has started a run.</summary>
    private const long ClockToleranceMs = 60_000;

    public static readonly JobKind Kind = new(
        MaintenanceRuns.Kind,
        [
            new("check", Check, Cancel),
            new(PatchSteps.InspectStep, PatchSteps.Inspect),
            new(PatchStep, PatchSteps.Patch),
            new(ImageUpdateSteps.PullStep, ImageUpdateSteps.Pull),
            new("restore-point", ImageUpdateSteps.TakeRestorePoint),
            new("update", ImageUpdateSteps.Update),
            new(RebalanceStep, Rebalance),
        ]
    );

    /// <summary>Returns the run to start, if the window is open and has none yet.</summary>
    public static Job? FindDue(ClusterState state, long nowMs)
    {
        if (MaintenanceWindow.Find(state.Vars)?.OpenSince(nowMs) is not { } openedMs)
        {
            return null;
        }

        var last = MaintenanceRuns.Last(state);
        if (last is not null && (last.IsOpen || last.Get(OpenedMs) == openedMs))
        {
            return null;
        }

        var run = new Job
        {
            Kind = MaintenanceRuns.Kind,
            Subjects = [MaintenanceRuns.Kind],
            Values = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal),
            Step = Kind.Steps[0].Name,
        }
            .With(OpenedMs, openedMs)
            .With(EarlierSuccessMs, LastSuccessMs(state))
            .With(
                PatchSteps.Failed,
                [.. (last?.Get(PatchSteps.Failed) ?? []).Where(name => state.Nodes.FindActive(name) is not null)]
            );
        return FailedMoves.CarryOn(run, state);
    }

    /// <summary>Returns when the last run started that was neither skipped nor stopped, or 0.</summary>
    public static long LastSuccessMs(ClusterState state) =>
        MaintenanceRuns.Last(state) switch
        {
            null => 0,
            { State: JobState.Done } last => last.StartedMs,
            var last => last.Get(EarlierSuccessMs),
        };

    /// <summary>Returns null if the window is closed. A run follows the current setting, so turning it off closes the window.</summary>
    public static long? FindClosingMs(ClusterState state, long nowMs) =>
        MaintenanceWindow.Find(state.Vars) is { } window
            ? (window.OpenSince(nowMs) ?? window.OpenSince(nowMs + ClockToleranceMs)) + window.LengthMs
            : null;

    public static bool IsClosed(StepInput input) => FindClosingMs(input.State, input.NowMs) is null;

    public static StepResult EndEarly(Job job, string rest) =>
        MaintenanceReport.End(job, StepOutcome.End, $"The maintenance window closed before {rest}");

    private static StepResult Check(Job job, StepInput input)
    {
        if (IsClosed(input))
        {
            var cause = job.Message.Length > 0 ? $" while the cluster was {job.Message}" : "";
            return MaintenanceReport.End(
                job.With(MaintenanceRuns.IsSkipped, true),
                StepOutcome.Fail,
                $"The maintenance was skipped. Its window closed{cause}"
            );
        }

        if (MaintenanceHealth.FindObstacleToStart(job, input) is { } obstacle)
        {
            return StepResult.Wait(obstacle);
        }

        return StepResult.Done() with
        {
            Job = PatchSteps.Begin(job, input),
        };
    }

    private static StepResult Rebalance(Job job, StepInput input)
    {
        const string Finished = "The maintenance has finished";
        var rebalance = MaintenanceChildren.Find(input.State, job, RebalanceJob.Kind);
        return rebalance switch
        {
            null when input.PlanBalance(false).Count == 0 => MaintenanceReport.End(job, StepOutcome.End, Finished),
            null => IsClosed(input) ? EndEarly(job, "the rebalance") : StepResult.Wait("waiting for another rebalance"),
            { IsOpen: true } => StepResult.Wait($"job {rebalance.Id} evens out the projects"),
            { State: JobState.Done } => MaintenanceReport.End(WithRebalance(), StepOutcome.End, Finished),
            { State: JobState.Cancelled } when IsClosed(input) => EndEarly(WithRebalance(), "the end of the rebalance"),
            _ => MaintenanceReport.Fail(FailedMoves.CarryOn(job, input.State), $"job {rebalance.Id}: {rebalance.Message}"),
        };

        Job WithRebalance() => MaintenanceReport.Add(job, $"Rebalance: {rebalance.Message}");
    }

    private static StepResult Cancel(Job job, StepInput input)
    {
        if (
            input.State.Jobs.Values.FirstOrDefault(other => other.IsOpen && other.Get(MaintenanceRuns.Parent) == job.Id) is
            { } child
        )
        {
            return StepResult.Wait($"waiting until job {child.Id} has ended");
        }

        return MaintenanceReport.End(
            PatchSteps.WithResultOfRoll(job, input.State),
            StepOutcome.Done,
            "The maintenance was cancelled"
        );
    }
}
