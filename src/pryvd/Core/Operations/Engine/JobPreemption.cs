using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Messages;

namespace Pryvd.Operations;

/// <summary>
/// Ends jobs whose instance is on a dead node, so that they do not delay a failover. Such a job can neither finish nor undo its
/// steps. If the node returns, it deletes partial copies and resumes frozen writes by itself.
/// </summary>
public static class JobPreemption
{
    /// <summary>Returns the unfinished job that must be ended before the instance can fail over, or null.</summary>
    public static Job? BlockingJob(ClusterState state, Assignment assignment)
    {
        var job = JobRules.OpenJobOn(state, assignment.Instance);
        if (job is null || !IsNodeDown(state, assignment.Node) || job.Kind == RehomeJob.Kind.Name)
        {
            return null;
        }

        // Interrupt a failover job only if it has already moved the instance, which means that the new node has died too.
        var isPendingFailover = job.Kind == FailoverJob.Kind.Name && assignment.HomeJob != job.Id;
        return isPendingFailover ? null : job;
    }

    /// <summary>
    /// Takes the instance away from a job and returns the updated job. A backup job continues; any other job fails.
    /// </summary>
    public static Job Preempt(ClusterState state, Job job, Assignment assignment)
    {
        if (job.Kind == BackupJob.Kind.Name)
        {
            // A backup job reports the instance as not saved and continues with the remaining instances.
            return job with { Subjects = job.Subjects.Remove(JobRules.SubjectOf(assignment.Instance)) };
        }

        var message = $"{Interrupted(state, job, assignment)} The job was ended so that the project can fail over.";
        return job with { State = JobState.Failed, Work = null, Message = message };
    }

    /// <summary>
    /// Cancels a job without undoing its steps, if one of the job's instances is on a dead node. Otherwise returns null.
    /// </summary>
    public static Job? Abandon(ClusterState state, Job job)
    {
        var stranded = job
            .Subjects.Select(JobRules.InstanceOf)
            .OfType<InstanceId>()
            .Select(state.Running.Assignments.Find)
            .OfType<Assignment>()
            .FirstOrDefault(assignment => IsNodeDown(state, assignment.Node));
        if (stranded is null)
        {
            return null;
        }

        var message = $"{Interrupted(state, job, stranded)} The job was cancelled, and its steps were not undone.";
        return job with { State = JobState.Cancelled, Work = null, Message = message };
    }

    public static bool IsNodeDown(ClusterState state, NodeId node) =>
        state.Nodes.Find(node) is null or { IsRemoved: true } or { State: NodeState.Dead };

    private static string Interrupted(ClusterState state, Job job, Assignment assignment)
    {
        var node = state.Nodes.Find(assignment.Node)?.Name ?? assignment.Node.Value;
        return $"Node {node}, which hosts {assignment.DisplayName}, went down during the job step {job.Step}.";
    }
}
