using System.Globalization;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;
using Node = Pryvd.Model.Node;

namespace Pryvd.Operations;

/// <summary>
/// Turns a request to move an instance into a job. Errors that are obvious are rejected here, and the job's first step checks the
/// rest.
/// </summary>
internal static class MoveRequest
{
    private const long MostKeptMs = 366L * 24 * 3_600 * 1_000;

    public static readonly StartRequest<MoveInstanceRequest> Start = new("/pryv.v1.Jobs/MoveInstance", "component move", SubjectOf, JobOf);

    private static string SubjectOf(MoveInstanceRequest request)
    {
        Requested.Instance(request.Instance);
        if (request.Limit < 0 || request.KeepMs is < 0 or > MostKeptMs)
        {
            throw Errors.Invalid("The limit must be a number of bytes per second, and old data can be kept for 0 to 366 days.");
        }

        return $"{request.Instance} to {(request.To.Length > 0 ? request.To : "another node")}{(request.MayLeave ? ", also out of its place" : "")}";
    }

    private static Job JobOf(ClusterState state, MoveInstanceRequest request)
    {
        _ = SubjectOf(request);
        var instance = Requested.Instance(request.Instance);
        var held = state.Running.Assignments.Find(instance) ?? throw Errors.NotFound($"There is no instance {instance} on any node; 'pryvd component list' shows all instances.");
        var to = request.To.Length == 0 ? null : state.Nodes.FindLiving(request.To) ?? throw Errors.NotFound($"There is no node '{Clip.To(request.To, Names.MaxName)}'; 'pryvd node list' shows all nodes.");
        if (to?.Id == held.Node)
        {
            throw Errors.Conflict($"{instance} is already on node {to.Name}.");
        }

        if (request.FromStandby)
        {
            return FailoverJob.Of(instance, request.MachineOff);
        }

        return request.WithoutData ? RehomeJob.Of(instance, to?.Name).With(MoveJob.MayLeave, request.MayLeave ? "yes" : "") : JobOf(state, held, to, request);
    }

    /// <summary>
    /// A primary hands over its role first. If the target node already has a replica, that switchover is all that is needed.
    /// </summary>
    private static Job JobOf(ClusterState state, Assignment held, Node? to, MoveInstanceRequest request)
    {
        var others = held.Role == InstanceRole.Primary ? Yielding.Others(state, held).ToList() : [];
        return others.Exists(copy => state.Running.Assignments.Find(copy)!.Node == to?.Id)
            ? SwitchoverJob.Of(held.Instance, others, to!.Name)
            : MoveJob.Of(
                held.Instance, to?.Name, (MoveJob.Limit, Text(request.Limit)), (MoveJob.Keep, request.HasKeepMs ? request.KeepMs.ToString(CultureInfo.InvariantCulture) : ""), (MoveJob.Verify, request.Verify ? "yes" : ""), (MoveJob.MayLeave, request.MayLeave ? "yes" : "")) with
                {
                    Subjects = [.. others.Prepend(held.Instance).Select(JobRules.SubjectOf)],
                };
    }

    private static string Text(long number) => number == 0 ? "" : number.ToString(CultureInfo.InvariantCulture);
}
