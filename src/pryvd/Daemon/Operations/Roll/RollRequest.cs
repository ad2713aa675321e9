using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Rpc;
using Job = Pryvd.Model.Jobs.Job;

namespace Pryvd.Operations;

/// <summary>Creates the job that updates machines one after another.</summary>
internal static class RollRequest
{
    private const int MaxCommandLength = 8_192;
    private const long MaxTimeoutMs = 366L * 24 * 3_600_000;

    public static readonly OperationRequest<RollNodesRequest> Start = new(
        "/pryv.v1.Jobs/RollNodes",
        "node roll",
        SubjectOf,
        CreateJob
    );

    private static string SubjectOf(RollNodesRequest request)
    {
        if (request.Run.Length == 0 && !request.Reboot)
        {
            throw Errors.Invalid("Specify what to do on each node: a command, a reboot, or both.");
        }

        if (request.Run.Length > MaxCommandLength || request.Run.Contains('\0', StringComparison.Ordinal))
        {
            throw Errors.Invalid(
                $"The command has {request.Run.Length} characters; at most {MaxCommandLength} are allowed, and no NUL "
                    + "character. Put a longer command into a script on the nodes."
            );
        }

        return $"nodes: {(request.Run.Length > 0 ? request.Run : "reboot")}";
    }

    private static Job CreateJob(ClusterState state, RollNodesRequest request)
    {
        _ = SubjectOf(request);
        var nodes = state
            .Nodes.Active.Where(node =>
                node.State is not (NodeState.Commissioning or NodeState.Decommissioning) && NodeTags.HasAll(node, request.Tags)
            )
            .Select(node => node.Name)
            .Order(StringComparer.Ordinal)
            .ToList();
        if (nodes.Count == 0)
        {
            throw Errors.NotFound(
                $"No node has {string.Join(" and ", request.Tags.Select(tag => $"{tag.Key}={tag.Value}"))}; 'pryvd node list' shows their tags."
            );
        }

        if (request.Ignore.FirstOrDefault(name => !state.Running.Components.ContainsKey(name)) is { } unknown)
        {
            throw Errors.NotFound($"There is no project '{Clip.To(unknown, 64)}' to ignore; 'pryvd ps' shows all projects.");
        }

        return nodes.Count < Limits.JobSubjects
            ? RollJob
                .Create(nodes, request.Run, request.Reboot, request.Approve, request.Ignore)
                .With(RollJob.Force, request.Force)
                .With(BalanceJobs.EndsBalanced, request.Reboot)
                .With(
                    RollJob.CommandTimeoutMs,
                    request.CommandTimeoutMs > 0 ? Math.Min(request.CommandTimeoutMs, MaxTimeoutMs) : null
                )
            : throw Errors.Invalid(
                $"{nodes.Count} nodes are too many for one job (the limit is {Limits.JobSubjects - 1}); select some of them by their tags."
            );
    }
}
