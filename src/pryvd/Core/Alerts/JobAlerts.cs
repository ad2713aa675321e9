using Pryvd.Model;
using Pryvd.Model.Alerts;
using Pryvd.Model.Jobs;
using Pryvd.Operations;

namespace Pryvd.Alerts;

/// <summary>Reports the open jobs, and names the commands for those that cannot continue by themselves.</summary>
internal static class JobAlerts
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromMinutes(15);

    public static IEnumerable<Notice> Collect(ClusterState state, long nowMs) =>
        state.Jobs.Values.Where(job => job.IsOpen && !UserMoveJob.OnlyKeepsOldCopy(job)).Select(job => Create(state, job, nowMs));

    private static Notice Create(ClusterState state, Job job, long nowMs)
    {
        var waits = job.State == JobState.Waiting || JobRules.KeepsFailing(job) || IsStalled(state, job, nowMs);
        var message = job.Message.Length > 0 ? $": {job.Message}" : "";
        return new Notice(
            waits ? AlertCode.JobWaiting : AlertCode.JobRunning,
            $"job/{job.Id}",
            Sentence.WithPeriod(
                $"Job {job.Id} ({job.Kind}) is {job.State.Word()} at the step '{job.Step}'{message}{Advice(state, job, waits)}"
            )
        )
        {
            IsTransient = !waits,
            SinceMs = waits ? job.ChangedMs : job.StartedMs,
        };
    }

    /// <summary>A task on a node reports its own progress, and has its own timeout. A maintenance ends by itself.</summary>
    private static bool IsStalled(ClusterState state, Job job, long nowMs) =>
        (job.State == JobState.Cancelling || (job.Kind != MaintenanceRuns.Kind && job.Get(MaintenanceRuns.Parent) is null))
        && (job.Work is null || state.Nodes.Find(job.Work.Node) is { IsUnresponsive: true } or { IsSilent: true })
        && nowMs - state.PastMs(job.ChangedMs) > StallTimeout.TotalMilliseconds;

    private static string Advice(ClusterState state, Job job, bool waits)
    {
        if (job.State is JobState.Halted or JobState.Waiting)
        {
            return $"; 'pryvd job approve {job.Id}' resumes it, 'pryvd job cancel {job.Id}' cancels it";
        }

        var dead = FindDeadWorker(state, job);
        var advice = "";
        if ((waits || dead is not null) && JobRules.Cancel(state, job, stopNow: true) is { } cancelled && cancelled != job)
        {
            advice = $"; 'pryvd job cancel {job.Id} --now' cancels it";
        }

        if (dead is { MayBeAbandoned: true } && DiskCopies.Advice(dead) is null)
        {
            advice += $". Node {dead.Name} is dead. If it never comes back, 'pryvd node decommission {dead.Name}' removes it";
        }

        return advice;
    }

    /// <summary>A machine that a job reboots is expected to be away.</summary>
    private static Node? FindDeadWorker(ClusterState state, Job job) =>
        job.Work is { Action: not JobWork.Reboot } work && state.Nodes.Find(work.Node) is { State: NodeState.Dead } node
            ? node
            : null;
}
