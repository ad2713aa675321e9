using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;
using Node = Pryvd.Model.Node;

namespace Pryvd.Operations;

/// <summary>
/// Turns a request to move an instance into a job. Obviously invalid requests are rejected here; the job's first step does the
/// remaining checks.
/// </summary>
internal static class MoveRequest
{
    private const long MaxRetentionMs = 366L * 24 * 3_600 * 1_000;

    public static readonly OperationRequest<MoveInstanceRequest> Start = new(
        "/pryv.v1.Jobs/MoveInstance",
        "component move",
        SubjectOf,
        CreateJob
    );

    private static string SubjectOf(MoveInstanceRequest request)
    {
        RequestParser.ParseInstance(request.Instance);
        if (request.Limit < 0 || request.KeepMs is < 0 or > MaxRetentionMs)
        {
            throw Errors.Invalid(
                "The rate limit must be a number of bytes per second, and the time to keep the old data must be 0 to 366 days."
            );
        }

        return $"{request.Instance} to {(request.To.Length > 0 ? request.To : "another node")}{(request.MayLeave ? ", ignoring 'stays_in'" : "")}";
    }

    private static Job CreateJob(ClusterState state, MoveInstanceRequest request)
    {
        _ = SubjectOf(request);
        var instance = RequestParser.ParseInstance(request.Instance);
        var assignment = state.Running.Assignments.Find(instance)
            ?? throw Errors.NotFound($"There is no instance {instance} on any node; 'pryvd ps' shows all projects.");
        var to =
            request.To.Length == 0
                ? null
                : state.Nodes.FindActive(request.To)
                    ?? throw Errors.NotFound(
                        $"There is no node '{Clip.To(request.To, Names.MaxName)}'; 'pryvd node list' shows all nodes."
                    );
        if (to?.Id == assignment.Node)
        {
            throw Errors.Conflict($"{state.NameOf(instance)} is already on node {to.Name}.");
        }

        if (request.MaxDowntimeMs is < 0 or > MaxRetentionMs)
        {
            throw Errors.Invalid("The maximum downtime must be 0 to 366 days.");
        }

        if (request.FromStandby)
        {
            return FailoverJob
                .Create(instance, request.MachineOff)
                .With(FailoverJob.IgnoreLease, request.IgnoreLease)
                .With(FailoverJob.Force, request.Force);
        }

        return request.WithoutData
            ? RehomeJob.Create(instance, to?.Name).With(MoveJob.MayLeave, request.MayLeave)
            : CreateJob(state, assignment, to, request).With(Job.Force, request.Force).With(NodeChoices.Begins, true);
    }

    /// <summary>
    /// Creates the job that moves an instance. If the instance is a primary, the job first promotes another replica. If the
    /// target node already has a replica, that replica is promoted and nothing is moved.
    /// </summary>
    private static Job CreateJob(ClusterState state, Assignment assignment, Node? to, MoveInstanceRequest request)
    {
        var others =
            assignment.Role == InstanceRole.Primary ? AutomaticSwitchovers.OtherReplicas(state, assignment).ToList() : [];
        return others.Exists(copy => state.Running.Assignments.Find(copy)!.Node == to?.Id)
            ? SwitchoverJob.Create(assignment.Instance, others, to!.Name)
            : MoveJob
                .Create(assignment.Instance, to?.Name)
                .With(MoveJob.Limit, request.Limit == 0 ? null : request.Limit)
                .With(MoveJob.Keep, request.HasKeepMs ? request.KeepMs : null)
                .With(MoveJob.MaxDowntimeMs, request.MaxDowntimeMs == 0 ? null : request.MaxDowntimeMs)
                .With(MoveJob.Verify, request.Verify)
                .With(MoveJob.MayLeave, request.MayLeave) with
            {
                Subjects = [.. others.Prepend(assignment.Instance).Select(JobRules.SubjectOf)],
            };
    }
}
