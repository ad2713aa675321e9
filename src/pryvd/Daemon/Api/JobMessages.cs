using Pryvd.Model;
using Pryvd.Model.Jobs;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Converts jobs to API messages.</summary>
internal static class JobMessages
{
    public static Pryv.V1.Job ToProto(ClusterState state, Job job) =>
        new()
        {
            Id = job.Id,
            Kind = job.Kind,
            Subjects = { job.Subjects },
            State = job.State.Word(),
            Step = job.Step,
            Message = job.Message,
            Steps = { JobRules.Kinds.FirstOrDefault(kind => kind.Name == job.Kind)?.Steps.Select(step => step.Name) ?? [] },
            Actor = RequestIds.AuthorOf(job.Actor, job.Cause),
            Cause = job.Cause,
            StartedMs = job.StartedMs,
            ChangedMs = job.ChangedMs,
            Values = { job.Values },
            Node = job.Work is { } work ? state.Nodes.Find(work.Node)?.Name ?? "" : "",
        };

    public static Pryv.V1.DrillResult? LastDrillOf(ClusterState state, string project) =>
        Drills.LastResults(state).FirstOrDefault(job => Drills.ProjectOf(job) == project) is { } drill
            ? new()
            {
                EndedMs = drill.ChangedMs,
                Outcome = drill.State == JobState.Done ? "passed" : drill.State.Word(),
                Message = drill.Message,
            }
            : null;
}
