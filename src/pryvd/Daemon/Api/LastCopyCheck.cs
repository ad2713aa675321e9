using Pryvd.Model;
using Pryvd.Model.Copies;
using Pryvd.Model.Messages;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Api;

/// <summary>Refuses to drain or decommission a node that has the only or newest copy of an instance's data.</summary>
internal static class LastCopyCheck
{
    /// <summary>
    /// Rejects draining a node if an instance needs data on that node in order to recover. Other data on the node does not block
    /// the drain, because draining deletes nothing.
    /// </summary>
    /// <exception cref="Grpc.Core.RpcException">The node stores data that an instance needs in order to recover.</exception>
    public static void RequireDrainable(ClusterState state, string name)
    {
        if (state.Nodes.Find(name) is { IsRemoved: false } node)
        {
            Require(state, node, CopyPolicy.LastCopiesOn(state, node.Id).Where(copy => copy.IsNeededNow));
        }
    }

    /// <summary>
    /// Rejects removing a node that stores the last copy of an instance's data. If the instance may be assigned to another node,
    /// first asks all nodes which copies of the data they store.
    /// </summary>
    /// <exception cref="Grpc.Core.RpcException">The node stores the last copy of an instance's data.</exception>
    public static async Task RequireRemovableAsync(ClusterSession session, string name, CancellationToken cancel)
    {
        var state = session.Store.Read().State;
        if (state.Nodes.Find(name) is not { IsRemoved: false, IsUnresponsive: false } node)
        {
            return;
        }

        var needsCatalog =
            CopyPolicy.LastCopiesOn(state, node.Id).Count > 0
            || state.Running.Assignments.All.Any(assignment =>
                assignment.Spec.KeepsData && (assignment.Standby == node.Id || CopyPolicy.IsHomeUnavailable(state, assignment))
            );
        RequireRemovable(state, name, needsCatalog ? await ClusterCopies.ListAsync(session, "", measure: false, cancel) : null);
    }

    /// <summary>Rejects removing a node that stores the last copy of an instance's data.</summary>
    /// <exception cref="Grpc.Core.RpcException">The node stores the last copy of an instance's data.</exception>
    public static void RequireRemovable(ClusterState state, string name, CopyList? catalog = null)
    {
        if (state.Nodes.Find(name) is not { IsRemoved: false } node)
        {
            return;
        }

        // Treat nodes that did not respond as unreachable, because the cluster state still shows a recently failed node as ready.
        var unresponsive = catalog?.Unlisted.Where(other => other.Reason == UnlistedReason.NoAnswer && other.Node != node.Id)
            ?? [];
        foreach (var other in unresponsive.Select(other => state.Nodes.Find(other.Node)).OfType<Node>().ToList())
        {
            state = state with { Nodes = state.Nodes.Put(other with { State = NodeState.Unreachable }) };
        }

        var isListed = catalog is not null && catalog.Unlisted.All(other => other.Node != node.Id);
        var copies = isListed
            ? CopyPolicy.LastCopiesOn(state, node.Id, catalog!.Copies)
            : CopyPolicy.LastCopiesOn(state, node.Id);
        Require(state, node, copies);
    }

    private static void Require(ClusterState state, Node node, IEnumerable<LastCopy> copies)
    {
        var refused = copies.Where(copy => CopyPolicy.Refuses(state, node.Id, copy)).ToList();
        if (refused is not [var first, ..])
        {
            return;
        }

        var advice = first.Kind switch
        {
            LastCopyKind.Standby =>
                $"Bring the project's node back or run '{Suggestion.Failover.For(state, first.Instance)}' first, "
                    + "which loses the writes that the standby lacks",
            LastCopyKind.ScaledDown =>
                $"Scale {first.Instance.Component} up again and move {state.NameOf(first.Instance)} to another node first",
            _ => $"'{Suggestion.Explain.For(state, first.Instance)}' shows how to recover the project first",
        };
        throw Errors.Conflict($"{LastCopy.Warning(node.Name, refused)} Nothing was changed. {advice}, or pass --accept-loss.");
    }
}
