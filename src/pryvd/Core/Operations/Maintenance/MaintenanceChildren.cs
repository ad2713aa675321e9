using Pryvd.Model;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>The jobs that carry out a maintenance window. They follow from the run's record, so any leader can start or end them.</summary>
internal static class MaintenanceChildren
{
    /// <summary>Why a job had halted before it was cancelled.</summary>
    public static readonly JobField<string> Failure = JobField.Text("halted");

    /// <summary>Returns the job that the leader must start now, or null.</summary>
    public static Job? FindDue(ClusterState state, long nowMs)
    {
        if (
            MaintenanceRuns.Last(state) is not { State: JobState.Running } run
            || MaintenanceJob.FindClosingMs(state, nowMs) is null
        )
        {
            return null;
        }

        var child = run.Step switch
        {
            MaintenanceJob.PatchStep => RollJob.CreatePatching(
                run.Get(PatchSteps.Outdated),
                run.Get(PatchSteps.Drained),
                run.Get(PatchSteps.Failed)
            ),
            MaintenanceJob.RebalanceStep => RebalanceJob.Create(),
            _ => null,
        };
        var isDue =
            child is not null
            && !state.Jobs.Values.Any(job =>
                (job.Kind == child.Kind && job.Get(MaintenanceRuns.Parent) == run.Id)
                || (job.IsOpen && job.Subjects.Intersect(child.Subjects).Any())
            );
        return isDue ? child!.With(MaintenanceRuns.Parent, run.Id) : null;
    }

    public static Job? Find(ClusterState state, Job run, JobKind kind) =>
        state.Jobs.Values.FirstOrDefault(job => job.Kind == kind.Name && job.Get(MaintenanceRuns.Parent) == run.Id);

    /// <summary>
    /// Cancels a run's job that has halted, has lost its run, or would go on to a node or a project after the window has closed. The rollback
    /// returns the node to service. Returns null for any other job.
    /// </summary>
    public static Job? Interrupt(Job job, StepInput input)
    {
        if (job.Get(MaintenanceRuns.Parent) is not { } id || job.State is not (JobState.Running or JobState.Halted))
        {
            return null;
        }

        if (job.State == JobState.Halted)
        {
            return JobRules.Cancel(RollJob.WithFailedNode(job).With(Failure, job.Message), stopNow: true);
        }

        var isOrphaned = input.State.Jobs.GetValueOrDefault(id) is not { State: JobState.Running };
        var isLate = (RollJob.IsBeforeNode(job) || job.Kind == RebalanceJob.Name) && MaintenanceJob.IsClosed(input);
        return isOrphaned || isLate ? JobRules.Cancel(job, stopNow: false) : null;
    }
}
