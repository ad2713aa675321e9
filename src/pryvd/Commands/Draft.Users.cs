using Pryv.Consensus;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Commands;

/// <summary>Changes to the user directory. Only the number of users per instance is kept in memory.</summary>
internal sealed partial class Draft
{
    /// <summary>
    /// The position of this log entry, stored with a user that the entry creates. Null if the row does not need it (first epoch),
    /// or if nodes running 0.3 would write a different row.
    /// </summary>
    public string? GivenHere => State.Cluster is { ClusterVersion: >= CommandVersions.Fourth, Epoch: var epoch } && epoch != Epoch.First ? FormerUserRow.Position(epoch, Index) : null;

    public void Put(User user, bool isNew) =>
        _changes.Put(Tables.Users, UserRow.Key(user.Component, user.Key), UserRow.Write(user, _changes.Scratch), isNew);

    public void Remove(User user) => _changes.Delete(Tables.Users, UserRow.Key(user.Component, user.Key));

    /// <summary>Records that the instance must no longer hold any data of the user.</summary>
    /// <param name="user">The user's record before the change.</param>
    /// <param name="isThere">True if the data is known to exist there, so the node deletes it after this entry.</param>
    public void Leave(InstanceId instance, User user, bool isThere = false)
    {
        if (State.Cluster is not { ClusterVersion: >= CommandVersions.Fourth, Epoch: var epoch })
        {
            return;
        }

        var isServing = State.Running.Assignments.ServingOf(instance) is { } held && State.Nodes.Find(held.Node) is { } node && RouteTable.IsServing(State, held, node);
        var former = new FormerUser(instance, user.Key, user.Name, FormerUserRow.Position(epoch, Index), TimeMs, IsDue: isThere || !isServing);
        _changes.Put(Tables.FormerUsers, FormerUserRow.Key(former), FormerUserRow.Write(former), isNew: false);
    }

    /// <summary>
    /// Deletes old tombstones. One anonymous row per instance remains, so that a copy from before that point is still distrusted
    /// if it is restored later.
    /// </summary>
    /// <param name="rows">Keys of the tombstones.</param>
    /// <param name="beforeMs">All of these users were removed before this time.</param>
    public void ForgetFormer(IReadOnlyCollection<string> rows, long beforeMs)
    {
        foreach (var row in rows)
        {
            _changes.Delete(Tables.FormerUsers, row);
        }

        foreach (var last in rows.Select(FormerUserRow.PlaceOf).OfType<(InstanceId Instance, string Left)>().GroupBy(row => row.Instance, row => row.Left).OrderBy(some => some.Key))
        {
            var unnamed = FormerUser.Unnamed(last.Key, last.Max(StringComparer.Ordinal)!, beforeMs);
            _changes.Put(Tables.FormerUsers, FormerUserRow.Key(unnamed), FormerUserRow.Write(unnamed), isNew: false);
        }
    }

    /// <summary>Must be called for every user that is added to or removed from an instance.</summary>
    public void CountUsers(InstanceId instance, long more)
    {
        if (more == 0)
        {
            return;
        }

        var count = KeyValuePair.Create(instance, State.UserCounts.GetValueOrDefault(instance) + more);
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
