using Pryvd.Agent.Data;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Rpc;

namespace Pryvd.Operations.Work;

/// <summary>
/// Fetches the pre-update copy of an instance into a folder next to its home. The copy comes from the standby node, or from this
/// node if the instance moved here after the update.
/// </summary>
internal sealed class KeptFetch(AgentParts parts)
{
    /// <summary>Prefix for the stream names that moves use.</summary>
    private const string Prefix = "kept-";

    /// <summary>The streams that the standby node serves for this.</summary>
    public static readonly IReadOnlyList<StreamKind> Streams = CopyFetch.StreamsOf(Prefix, CopyOf);

    /// <returns>Where the data came from, for the message of the job.</returns>
    /// <exception cref="WorkException">The copy cannot be fetched.</exception>
    public Task<string> RunAsync(Job job, Assignment held, CancellationToken cancel)
    {
        var fetch = new CopyFetch(parts);
        if (new StandbyFolder(parts.Self.Paths.Standby(held.Instance)).KeptOf(RestoreJob.MomentOf(job)) is { } own)
        {
            return fetch.CopyLocalAsync(job, own, held.Instance, cancel);
        }

        var keeperId = held.Rollback.Copy?.Node ?? held.Standby;
        return keeperId is { } id && parts.Session.Store.Read().State.Nodes.Find(id) is { } keeper
            ? fetch.TransferAsync(job, keeper, Prefix, held.Instance, cancel)
            : throw new WorkException($"{held.Instance} has no standby");
    }

    private static OfferedHome CopyOf(StreamAsk ask)
    {
        var self = ask.Parts.Self;
        if (ask.Job.Kind != RestoreJob.Kind.Name || JobRules.InstanceOf(ask.Job.Subjects[0]) is not { } instance || ask.State.Running.Assignments.Find(instance) is not { } held || held.Node != ask.Caller || (held.Rollback.Copy?.Node ?? held.Standby) != self.Node)
        {
            throw Errors.Conflict($"Job {ask.Job.Id} does not copy data from node {self.Name} to node {ask.Caller}.");
        }

        return new StandbyFolder(self.Paths.Standby(instance)).KeptOf(RestoreJob.MomentOf(ask.Job)) is { } kept ? new OfferedHome(kept, $"{self.Paths.Data}/rsync-home.conf")
            : throw Errors.Conflict($"Node {self.Name} has no copy of {instance} from before the update.");
    }
}
