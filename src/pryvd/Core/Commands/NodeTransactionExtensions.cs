using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Networking;
using Pryvd.Model.Rows;
using Certificate = Pryvd.Model.Certificate;

namespace Pryvd.Commands;

/// <summary>Changes to nodes that several commands share.</summary>
internal static class NodeTransactionExtensions
{
    /// <summary>
    /// Stores a changed node and emits an event. An entry is added to the node's state history only if its state changed.
    /// </summary>
    public static Node Change(this StateTransaction transaction, Node? old, Node node, string kind)
    {
        var next = node with
        {
            Changed = transaction.Index,
            Transitions = (old?.Transitions ?? 0) + (old?.State == node.State ? 0 : 1),
        };
        if (next.Transitions != (old?.Transitions ?? 0))
        {
            // If a discovery source listed the machine before it joined, its previous state is Discovered.
            var from = old?.State ?? (transaction.State.FindMachine(next.Name) is null ? null : NodeState.Discovered);
            transaction.Put(
                new NodeTransition(
                    next.Id,
                    next.Transitions,
                    from,
                    next.State,
                    transaction.Cause,
                    transaction.Actor,
                    transaction.TimeMs,
                    transaction.Index
                )
            );
        }

        transaction.Put(Tables.Nodes, next);
        transaction.UpdateAddresses(AddressKeys.For(old), AddressKeys.For(next));
        transaction.Emit(kind, Subject(next.Name), old is null ? "" : NodeRow.Show(old), NodeRow.Show(next));
        return next;
    }

    public static void Revoke(this StateTransaction transaction, Node node, Certificate certificate, string why)
    {
        PruneExpiredRevocations(transaction);
        transaction.Put(
            Tables.Revoked,
            new RevokedCertificate(certificate.Serial, node.Name, why, certificate.NotAfterMs, transaction.Index)
        );
    }

    /// <summary>Finds the node, or returns a rejection if it does not exist or has been removed.</summary>
    public static CommandReply? FindActive(this StateTransaction transaction, string nameOrId, out Node node)
    {
        var found = transaction.State.Nodes.Find(nameOrId);
        node = found!;
        if (found is null)
        {
            return Reply.NotFound($"there is no node '{Clip.To(nameOrId, Names.MaxName)}'; 'pryvd node list' lists the nodes");
        }

        return found.IsRemoved
            ? Reply.Conflict(
                $"node {found.Name} ({found.Id}) is decommissioned; a machine with that name can join again with a new token"
            )
            : null;
    }

    /// <summary>
    /// Whether an unknown node's certificate may have been revoked and later dropped from the revocation list. Expired
    /// certificates are dropped from that list.
    /// </summary>
    public static bool MayBePrunedRevocation(ClusterState state, DateTimeOffset notAfter) =>
        state.Revoked.Count > Limits.RevokedCertificates - Limits.PrunedEvents
        && notAfter.ToUnixTimeMilliseconds() < state.TimeMs;

    public static string Subject(string name) => "node/" + name;

    /// <summary>
    /// Removes expired certificates from the revocation list when the list is full. <see cref="MayBePrunedRevocation"/> ensures
    /// that these certificates are still rejected.
    /// </summary>
    private static void PruneExpiredRevocations(StateTransaction transaction)
    {
        if (transaction.State.Revoked.Count < Limits.RevokedCertificates)
        {
            return;
        }

        var expired = transaction
            .State.Revoked.Values.Where(revoked => revoked.NotAfterMs < transaction.TimeMs)
            .Take(Limits.PrunedEvents)
            .ToList();
        expired.ForEach(revoked => transaction.Remove(Tables.Revoked, revoked));
    }
}
