using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>Changes to the records of end users. Only their number per instance is kept in memory.</summary>
internal sealed partial class StateTransaction
{
    /// <summary>
    /// The position to store with each user that this log entry creates: the cluster's epoch (which increases with each recovery)
    /// and the log index. Null if the cluster has never been recovered or restored, or may contain nodes of release 0.3, which do
    /// not store it.
    /// </summary>
    public string? CreationPosition =>
        State.Cluster is { ClusterVersion: >= FeatureVersions.EpochsInIds, Epoch: var epoch } && epoch != Epoch.First
            ? UserTombstoneRow.Position(epoch, Index)
            : null;

    public void Put(User user, bool isNew) =>
        _changes.Put(Tables.Users, UserRow.Key(user.Component, user.Key), UserRow.Write(user, _changes.Scratch), isNew);

    public void Remove(User user) => _changes.Delete(Tables.Users, UserRow.Key(user.Component, user.Key));

    /// <summary>Records that the user's data must be deleted from the instance.</summary>
    /// <param name="user">The user's record before the change.</param>
    /// <param name="isDataPresent">
    /// True if the instance is known to contain the user's data. The instance's node then deletes the data after it has applied
    /// this log entry.
    /// </param>
    public void AddTombstone(InstanceId instance, User user, bool isDataPresent = false)
    {
        if (State.Cluster is not { ClusterVersion: >= FeatureVersions.UserTombstones, Epoch: var epoch })
        {
            return;
        }

        var isServing =
            State.Running.Assignments.ServingOf(UserStorage.DeletesIn(State, instance)) is { } assignment
            && State.Nodes.Find(assignment.Node) is { } node
            && RouteTable.IsServing(State, assignment, node);
        var tombstone = new UserTombstone(
            instance,
            user.Key,
            user.Name,
            UserTombstoneRow.Position(epoch, Index),
            TimeMs,
            IsDeletionPending: isDataPresent || !isServing
        );
        _changes.Put(Tables.UserTombstones, UserTombstoneRow.Key(tombstone), UserTombstoneRow.Write(tombstone), isNew: false);
    }

    /// <summary>
    /// Deletes old tombstones of removed users. For each instance, one nameless tombstone is kept in their place. It warns that
    /// data restored from an older copy may still contain removed users.
    /// </summary>
    /// <param name="rows">The row keys of the removed-user records to delete.</param>
    /// <param name="beforeMs">A time before which all of these users were removed.</param>
    public void PruneTombstones(IReadOnlyCollection<string> rows, long beforeMs)
    {
        foreach (var row in rows)
        {
            _changes.Delete(Tables.UserTombstones, row);
        }

        foreach (
            var last in rows.Select(UserTombstoneRow.ParseKey)
                .OfType<(InstanceId Instance, string RemovedAt)>()
                .GroupBy(row => row.Instance, row => row.RemovedAt)
                .OrderBy(some => some.Key)
        )
        {
            var unnamed = UserTombstone.Unnamed(last.Key, last.Max(StringComparer.Ordinal)!, beforeMs);
            _changes.Put(Tables.UserTombstones, UserTombstoneRow.Key(unnamed), UserTombstoneRow.Write(unnamed), isNew: false);
        }
    }

    /// <summary>
    /// Updates the number of users on an instance. Must be called for every user that is added to or removed from the instance.
    /// </summary>
    public void AdjustUserCount(InstanceId instance, long delta)
    {
        if (delta == 0)
        {
            return;
        }

        var count = KeyValuePair.Create(instance, State.UserCounts.GetValueOrDefault(instance) + delta);
        if (count.Value == 0)
        {
            Remove(Tables.UserCounts, count);
        }
        else
        {
            Put(Tables.UserCounts, count);
        }
    }
}
