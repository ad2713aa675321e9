using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Handles requests to clone a component or to rehearse an update on a temporary clone.</summary>
internal static class CloneRequests
{
    public static CloneRequest Parse(ClusterState state, CreateCloneRequest request)
    {
        var space = NamespaceName.OfComponent(request.Component);
        var files = request.Files.Count == 0 ? [] : SpecCompiler.Compile(state, request.Files, previous: null, space);
        var parsed = CloneRequest.Parse(state, request, files);
        if (NamespaceName.OfComponent(RequestNames.Component(parsed.Name)) != space)
        {
            throw Errors.Invalid($"A clone stays in the namespace of its original, but {parsed.Name} is not in {space}.");
        }

        var addedMb = NamespaceMemory.MbOf(state, (parsed.Next ?? parsed.Current).WithAllParts());
        var exists = state.Running.Components.ContainsKey(parsed.Name);
        return !exists && NamespaceMemory.FindExcess(state, space, addedMb) is { } excess
            ? throw Errors.Conflict(excess)
            : parsed;
    }

    /// <summary>Validates a request for a clone, as far as possible without creating the clone.</summary>
    public static PlanCloneReply Plan(ClusterState state, CreateCloneRequest request)
    {
        var parsed = Parse(state, request);
        if (Clones.FindNameConflict(state.Running, parsed.Name) is { } conflict)
        {
            throw Errors.Conflict($"No clone was created: {conflict}.");
        }

        var obstacle = parsed.IsolationObstacle ?? (Libc.EffectiveUser() == 0 ? null : "pryvd does not run as root");
        var isIsolated = obstacle is null && !request.NoIsolation;
        parsed.ToJob(isIsolated);
        return new PlanCloneReply
        {
            Name = parsed.Name,
            IsolationObstacle = obstacle ?? "",
            Notes = { Clones.Notes(parsed.Next ?? parsed.Current, isIsolated) },
        };
    }
}
