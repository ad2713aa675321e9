using Grpc.Core;
using Pryv.V1;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Queries and restarts the individual programs (parts) of instances. Only an instance's own node knows the status of these
/// programs.
/// </summary>
internal sealed class ComponentParts(NodeHost host)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Resolves a name to exactly one instance, or to one program (part) of an instance. Uses this node's copy of the cluster
    /// state.
    /// </summary>
    /// <exception cref="RpcException">The name matches no instance, or is ambiguous.</exception>
    public static InstanceId Resolve(NodeHost host, string name)
    {
        var resolved = ProcessSelection.Resolve(host.RequireStore().Read().State.Running, name);
        return resolved.Found ?? throw (resolved.IsUnknown ? Errors.NotFound(resolved.Error) : Errors.Invalid(resolved.Error));
    }

    /// <summary>
    /// Adds the status of each of the component's programs (parts) to the message. The status is shown as unknown if the
    /// program's node does not report it.
    /// </summary>
    public async Task AddAsync(ClusterState state, Pryv.V1.Component component, bool isStale, CancellationToken cancel)
    {
        var assignments = Target
            .ComponentsOf(state.Running, state.Running.Components[component.Name])
            .SelectMany(item => state.Running.Assignments.ForComponent(item.Name))
            .Where(assignment => assignment.Spec.Parts.Count > 0)
            .ToDictionary(assignment => assignment.Instance.ToString());
        var reported = (await QueryNodesAsync(state, isStale ? [] : assignments.Values, cancel))
            .SelectMany(reply => reply.Parts)
            .DistinctBy(part => part.Id)
            .ToDictionary(part => part.Id);
        foreach (var instance in component.Instances.Where(instance => assignments.ContainsKey(instance.Id)))
        {
            var assignment = assignments[instance.Id];
            foreach (var (name, part) in assignment.Spec.PartProcesses)
            {
                var shown = reported.GetValueOrDefault($"{instance.Id}/{name}")
                    ?? new Part { Id = $"{instance.Id}/{name}", State = ComponentMessages.Unknown };
                shown.Ports.Add(
                    assignment
                        .Spec.Ports.Where(port => port.Part == name && assignment.Ports.ContainsKey(port.Name))
                        .ToDictionary(port => port.Name, port => assignment.Ports[port.Name])
                );
                if (part.Schedule is not null)
                {
                    AddRuns(state, assignment, part, shown);
                }

                instance.PartStates.Add(shown);
            }
        }
    }

    /// <summary>Returns the value of <see cref="GetComponentReply.FailedLogs"/>.</summary>
    public async Task<IEnumerable<string>> FindFailedLogsAsync(ClusterState state, string project, CancellationToken cancel) =>
        (await QueryNodesAsync(state, Target.Resolve(state.Running, project)!.Assignments, cancel)).SelectMany(reply =>
            reply.FailedLogs
        );

    public Task<RestartPartReply> RestartAsync(RestartPartRequest request, ServerCallContext context)
    {
        InstanceNode.RequireOperator(host.RequireSession());
        var part = Resolve(host, request.Part);
        if (part.Part.Length == 0)
        {
            throw Errors.Invalid($"{part} has no services; '{Suggestion.Restart.For(part)}' restarts it.");
        }

        request.Part = part.ToString();
        AuditLog.SetSubject(context, $"instance/{part}");
        return InstanceNode.ForwardAsync(
            host,
            part.Parent,
            "only that node can restart its services",
            () => host.Workloads.RestartPartAsync(request, context.CancellationToken),
            node => node.RestartPartAsync(request, deadline: context.Deadline, cancellationToken: context.CancellationToken)
        );
    }

    /// <summary>Returns the value of <see cref="ComponentUpdate.Data"/>.</summary>
    public async Task<string> FindEffectOnDataAsync(ClusterState state, string project, CancellationToken cancel)
    {
        var version = RestorePoints.UnsuccessfulDeploy(state.Running, state.Running.Components[project]);
        if (version is null || !RestorePoints.AppliesTo(version.Spec))
        {
            return "";
        }

        var component = state.Running.Components[project];
        var hasReturned = state
            .Running.Assignments.ForComponent(project)
            .Any(item => item.Rollback.ReturnTo > 0 || item.Rollback.Copy?.ReturnedMs > version.TimeMs);
        if (hasReturned || component.Update.Failure != FailureStage.None)
        {
            // The state of the update says what is known.
            return "";
        }

        if (component.Update.Failed > 0 && Upgrades.IsProvenHarmless(state, version.Spec, component.Spec))
        {
            return Upgrades.ChangedServices(component.Spec, version.Spec).Any() ? "untouched" : "";
        }

        var nodes = Target
            .Resolve(state.Running, project)!
            .Assignments.Select(assignment => assignment.Node)
            .Distinct()
            .Select(state.Nodes.Find)
            .ToList();
        var replies = await Task.WhenAll(
            nodes
                .Where(node => node is { IsUnresponsive: false, IsRemoved: false })
                .Select(node => QueryNodeAsync(node!, project, cancel))
        );
        if (replies.Any(reply => reply.FailedDeployStarted))
        {
            return "used";
        }

        // A job may have moved an instance away from the node that started it.
        var mayHaveMoved = state.Jobs.Values.Any(job =>
            job.ChangedMs >= version.TimeMs && job.Get(Model.Jobs.Job.From).Length > 0
        );
        return !mayHaveMoved && replies.Count(reply => reply.HasFailedDeployStarted) == nodes.Count ? "untouched" : "unknown";
    }

    private Task<ReadPartsReply[]> QueryNodesAsync(
        ClusterState state,
        IEnumerable<Assignment> assignments,
        CancellationToken cancel
    ) =>
        Task.WhenAll(
            assignments
                .Select(assignment => (Node: state.Nodes.Find(assignment.Node), assignment.Instance.Component))
                .Where(query => query.Node is { IsUnresponsive: false, IsRemoved: false })
                .DistinctBy(query => (query.Node!.Id, query.Component))
                .Select(query => QueryNodeAsync(query.Node!, query.Component, cancel))
        );

    private async Task<ReadPartsReply> QueryNodeAsync(Node node, string component, CancellationToken cancel)
    {
        var session = host.RequireSession();
        var request = new ReadPartsRequest { Component = component };
        try
        {
            return node.Id.Value == session.NodeId
                ? await host.Workloads.ReadPartsAsync(request, cancel)
                : await session
                    .Channels.Client(node.Id.Value, node.Address)
                    .ReadPartsAsync(request, deadline: DateTime.UtcNow + Timeout, cancellationToken: cancel)
                    .ResponseAsync;
        }
        catch (Exception failure) when (failure is RpcException or TimeoutException && !cancel.IsCancellationRequested)
        {
            return new ReadPartsReply();
        }
    }

    private static void AddRuns(ClusterState state, Assignment instance, PartSpec part, Part shown)
    {
        var schedule = instance.PartSchedules.GetValueOrDefault(part.Name, PartSchedule.None);
        shown.NextRunMs = schedule.NextMs(state, instance, part) ?? 0;
        shown.Runs.Add(schedule.Runs.Reverse().Select(ComponentMessages.ToProto));
        if (instance.Wanted && !instance.IsStopped(part.Name) && schedule.Run == 0)
        {
            shown.State = ComponentMessages.Scheduled;
            shown.Detail = schedule.Runs is [.., { Failure.Length: > 0 } last] ? $"its last run failed: {last.Failure}" : "";
        }
    }
}
