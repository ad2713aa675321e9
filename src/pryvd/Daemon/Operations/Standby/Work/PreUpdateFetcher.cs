using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Fetches an instance's pre-update snapshot into a staging folder. The snapshot comes from the standby node, or from this node
/// if the instance moved to this node after the update.
/// </summary>
internal sealed class PreUpdateFetcher(AgentContext context)
{
    /// <summary>Prefix of the names of the RPC streams that fetch a data snapshot taken before an update.</summary>
    private const string Prefix = "kept-";

    /// <summary>The streams that send the snapshot taken before an update, from the node that stores the standby copy.</summary>
    public static readonly IReadOnlyList<StreamKind> Streams = CopyFetch.StreamsOf(Prefix, CopyOf);

    /// <summary>Fetches the snapshot of the instance's data that was taken before an update.</summary>
    /// <returns>A message for the job that says which node the data came from.</returns>
    /// <exception cref="WorkException">The snapshot cannot be fetched.</exception>
    public Task<string> RunAsync(Job job, Assignment assignment, CancellationToken cancel)
    {
        var fetch = new CopyFetch(context);
        if (
            new StandbyFolder(context.Self.Paths.Standby(assignment.Instance)).PreUpdateTreeOf(RestoreJob.SnapshotTimeOf(job)) is
            { } local
        )
        {
            return fetch.CopyLocalAsync(job, local, assignment.Instance, cancel);
        }

        var standbyNodeId = assignment.Rollback.Copy?.Node ?? assignment.Standby;
        return standbyNodeId is { } id && context.Session.Store.Read().State.Nodes.Find(id) is { } standbyNode
            ? fetch.TransferAsync(job, standbyNode, Prefix, assignment.Instance, cancel)
            : throw new WorkException($"{assignment.Instance} has no standby");
    }

    private static HomeSourceCommands CopyOf(StreamRequest request)
    {
        var self = request.Context.Self;
        if (
            request.Job.Kind != RestoreJob.Kind.Name
            || JobRules.InstanceOf(request.Job.Subjects[0]) is not { } instance
            || request.State.Running.Assignments.Find(instance) is not { } assignment
            || assignment.Node != request.Caller
            || (assignment.Rollback.Copy?.Node ?? assignment.Standby) != self.Node
        )
        {
            throw Errors.Conflict($"Job {request.Job.Id} does not copy data from node {self.Name} to node {request.Caller}.");
        }

        return
            new StandbyFolder(self.Paths.Standby(instance)).PreUpdateTreeOf(RestoreJob.SnapshotTimeOf(request.Job))
                is { } preUpdate
            ? new HomeSourceCommands(preUpdate, $"{self.Paths.Data}/rsync-home.conf")
            : throw Errors.Conflict($"Node {self.Name} has no copy of {instance} from before the update.");
    }
}
