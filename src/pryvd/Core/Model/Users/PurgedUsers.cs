using Pryv.Consensus;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Rows;

namespace Pryvd.Model.Users;

/// <summary>
/// A component can have millions of users, too many for the command that purges it. Their rows count as absent from that command
/// on, and the leader removes them in batches.
/// </summary>
internal static class PurgedUsers
{
    /// <summary>The kind of the events that list the removed rows. Only credentials for the whole cluster see them.</summary>
    public const string EventKind = "user.purged";

    /// <summary>Whether a purge has deleted the user's data.</summary>
    public static bool Contains(ClusterState state, User user)
    {
        var purgedAt = state.Running.EmptyFrom(user.Component);
        if (user.Changed.Value >= purgedAt)
        {
            return false;
        }

        // The purges of early releases left the rows, and an operator may have restored their data from a backup since. A namespace
        // may have a new owner instead.
        var history = state.Running.Assignments.ServingOf(user.Instance)?.History
            ?? state.Running.OrphanedHomes.GetValueOrDefault(user.Instance)?.History;
        return NamespaceName.IsQualified(user.Component) || !(history?.Lineage > purgedAt);
    }

    /// <summary>Whether a user was removed before the last purge. The record stays, because backups may contain the user.</summary>
    public static bool Contains(ClusterState state, UserTombstone removed) =>
        UserTombstoneRow.IsBefore(removed.RemovedAt, new LogIndex(state.Running.EmptyFrom(removed.Instance.Component)));
}
