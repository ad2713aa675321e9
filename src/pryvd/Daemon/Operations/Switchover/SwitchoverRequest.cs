using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Postgres;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;
using Member = Pryvd.Model.Projects.Member;

namespace Pryvd.Operations;

/// <summary>Turns a request to make another replica the primary into a job.</summary>
internal static class SwitchoverRequest
{
    public static readonly OperationRequest<SwitchOverRequest> Start = new(
        "/pryv.v1.Jobs/SwitchOver",
        "component switchover",
        request =>
            $"primary of {RequestParser.ParseInstance(request.Instance)} to {(request.To.Length > 0 ? request.To : "another node")}",
        CreateJob
    );

    private static Job CreateJob(ClusterState state, SwitchOverRequest request)
    {
        var instance = ReplicatedInstanceOf(state, RequestParser.ParseInstance(request.Instance));
        var copies = state.Running.Assignments.CopiesOf(instance).ToList();
        if (copies.Count == 0)
        {
            throw Errors.NotFound($"There is no instance {instance} on any node; 'pryvd ps' shows all projects.");
        }

        var primary = copies.Find(copy => copy.Role == InstanceRole.Primary)
            ?? throw Errors.Conflict($"{state.NameOf(instance)} has only one replica. {AdviceFor(state, instance)}");
        var to =
            request.To.Length == 0
                ? null
                : state.Nodes.FindActive(request.To)
                    ?? throw Errors.NotFound(
                        $"There is no node '{Clip.To(request.To, Names.MaxName)}'; 'pryvd node list' shows all nodes."
                    );
        return to?.Id == primary.Node
            ? throw Errors.Conflict($"{primary.DisplayName} on node {to.Name} is already the primary.")
            : SwitchoverJob
                .Create(
                    primary.Instance,
                    copies.Select(copy => copy.Instance).Where(copy => copy != primary.Instance),
                    to?.Name,
                    request.AcceptLoss
                )
                .With(Job.Force, request.Force)
                .With(NodeChoices.Begins, !request.AcceptLoss);
    }

    /// <summary>The instance of a project stands for its database, if it has exactly one with replicas.</summary>
    private static InstanceId ReplicatedInstanceOf(ClusterState state, InstanceId instance) =>
        ReplicatedPartsOf(state, instance) is [var database] ? instance with { Component = database.Name } : instance;

    private static List<Member> ReplicatedPartsOf(ClusterState state, InstanceId instance) =>
        [
            .. (Target.Resolve(state.Running, instance.Component)?.Members ?? []).Where(member =>
                member is { Kind: MemberKind.Database, Component.Deleting: false, Spec.IsReplicated: true }
            ),
        ];

    private static string AdviceFor(ClusterState state, InstanceId instance)
    {
        if (ReplicatedPartsOf(state, instance) is [_, ..] databases)
        {
            return $"Name one of its databases: {string.Join(", ", databases.Select(member => member.DisplayName))}.";
        }

        var parts = state.Running.Components[instance.Component].Spec.WithAllParts().Parts;
        return parts.FirstOrDefault(part => PostgresImage.MajorOf(part) > 0) is { } postgres
            ? $"Add 'x-pryvd: {{ replicas: 3 }}' to the service {postgres.Name} to replicate it."
            : $"Set 'replicas: 2' in the file of {instance.Component} to add a replica that can take over.";
    }
}
