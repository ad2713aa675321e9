using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// Gives the standbys of a node that is about to be removed to other nodes. This is a drain, so the old copies can still take over
/// meanwhile, and 'node restore' undoes it.
/// </summary>
internal static class StandbyHandover
{
    private const string Cause = "the node is about to be removed";

    /// <param name="node">Null if the cluster's state could not be read.</param>
    /// <param name="standbys">The instances whose standby is on the node.</param>
    /// <returns>Whether the node was drained.</returns>
    public static async Task<bool> RunAsync(Call call, Pryv.V1.Node? node, IReadOnlyList<string> standbys)
    {
        // A drained node may have copies that are being replaced, and are no longer listed as standbys.
        var isNeeded =
            node is { State: "draining", Cordoned: true }
            || (standbys.Count > 0 && node?.State is "ready" or "draining" or "maintenance");
        if (!isNeeded)
        {
            return false;
        }

        if (standbys.Count > 0)
        {
            Report.Note(
                call.Terminal,
                Visible.Sanitize($"{node!.Name} has the standby of {Lines.Names([.. standbys])}, so it is drained first.")
            );
        }

        if (await StartDrainAsync(call, node!) is { Versions: [var job] })
        {
            await new JobFollow(call.ToStandardError(), job).RunToEnd();
        }

        return true;
    }

    private static async Task<WriteReply> StartDrainAsync(Call call, Pryv.V1.Node node)
    {
        if (node.State == "maintenance")
        {
            await NodeOperation.Send(call, NodeActions.Restore, node.Name, Cause);
        }

        await NodeOperation.Send(call, NodeActions.Cordon, node.Name, Cause);
        try
        {
            return await NodeOperation.Send(call, NodeActions.Drain, node.Name, Cause);
        }
        catch (RpcException) when (node is { State: "ready", Cordoned: false })
        {
            await NodeOperation.Send(call, NodeActions.Restore, node.Name, "the node cannot be drained");
            throw;
        }
    }
}
