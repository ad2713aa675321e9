using Pryvd.Model.Components;
using Pryvd.Model.Rows;
using Pryvd.Model.Users;

namespace Pryvd.Store;

/// <summary>
/// Reads the users from this node's database. They are not kept in memory, so a result may be newer than an earlier
/// <see cref="ReadView"/>, but never older.
/// </summary>
public sealed class StoredUsers(StateStore store)
{
    /// <summary>The query for one user row.</summary>
    internal const string Find = "SELECT value FROM users WHERE key = ?1";

    private const string Page =
        "SELECT key, value FROM users WHERE key >= ?1 AND key <> ?2 AND key < ?3 AND (?4 < 0 OR json_extract(value, '$.home') = ?4) ORDER BY key";

    /// <summary>Returns null if the component has no such user.</summary>
    /// <param name="key">The lookup key of the user's name; see <see cref="UserName"/>.</param>
    public User? Get(string component, string key)
    {
        var row = UserRow.Key(component, key);
        var found = store.FindRow(Tables.Users, row, database => Value(database.PrepareCached(Find), row));
        var user = found is null ? null : UserRow.Read(row, found);
        return user is null || PurgedUsers.Contains(store.Read().State, user) ? null : user;
    }

    /// <summary>Returns a page of users, sorted by key.</summary>
    /// <param name="component">Empty for all components, in which case the prefix is ignored.</param>
    /// <param name="prefix">Prefix of the user key.</param>
    /// <param name="home">Limits the result to the users of this instance; null for all.</param>
    /// <param name="after">The row key of the last user on the previous page, or empty.</param>
    public IReadOnlyList<User> ListAfter(string component, string prefix, InstanceId? home, string after, int limit) =>
        Scan(component, prefix, home, after, Math.Clamp(limit, 1, ReadView.MaxPage + 1), isPurged: false);

    /// <summary>Returns a page of the rows that a purge has left behind, sorted by key.</summary>
    internal IReadOnlyList<User> ListPurgedAfter(string component, string after, int limit) =>
        Scan(component, "", null, after, limit, isPurged: true);

    private List<User> Scan(string component, string prefix, InstanceId? home, string after, int limit, bool isPurged)
    {
        var state = store.Read().State;
        store.Flush();
        var first = component.Length == 0 ? "" : UserRow.Key(component, prefix);
        return store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(Page);
            rows.Bind(1, after.StartsWith(first, StringComparison.Ordinal) ? after : first)
                .Bind(2, after)
                .Bind(3, first + UserRow.End)
                .Bind(4, home?.Ordinal ?? -1);
            var found = new List<User>();
            while (found.Count < limit && rows.Step())
            {
                var user = UserRow.Read(rows.Text(0), rows.Text(1));
                if (PurgedUsers.Contains(state, user) == isPurged)
                {
                    found.Add(user);
                }
            }

            return found;
        });
    }

    /// <summary>Returns the users that were removed from an instance, in order of removal.</summary>
    /// <param name="after">A log position, as in <see cref="UserTombstone.RemovedAt"/>; empty to start at the beginning.</param>
    public IReadOnlyList<UserTombstone> Removed(InstanceId instance, string after)
    {
        // Write pending rows first, but continue if the disk is full. Instances must be able to start even on a full disk.
        store.TryFlush();
        var prefix = UserTombstoneRow.PrefixOf(instance);
        return store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce("SELECT key, value FROM former_users WHERE key > ?1 AND key < ?2 ORDER BY key");
            rows.Bind(1, prefix + (after.Length > 0 ? after + UserRow.End : "")).Bind(2, prefix + UserRow.End);

            // Sort by the time of removal, not by row key. The oldest removals are combined into one row without a user name, and
            // its key would sort last.
            return ReadRemoved(rows)
                .Where(user => string.CompareOrdinal(user.RemovedAt, after) > 0)
                .OrderBy(user => user.RemovedAt, StringComparer.Ordinal)
                .ToList();
        });
    }

    /// <summary>Returns the log position at which the instance last lost a user, or an empty string.</summary>
    internal string LastRemoval(InstanceId instance)
    {
        store.TryFlush();
        var prefix = UserTombstoneRow.PrefixOf(instance);
        return store.ReadRows(database =>
        {
            // The last row may be the one that combines the oldest removals.
            using var rows = database.PrepareOnce(
                "SELECT key, value FROM former_users WHERE key > ?1 AND key < ?2 ORDER BY key DESC LIMIT 2"
            );
            rows.Bind(1, prefix).Bind(2, prefix + UserRow.End);
            return ReadRemoved(rows).Select(user => user.RemovedAt).Max(StringComparer.Ordinal) ?? "";
        });
    }

    /// <summary>
    /// Returns one record of the user's removal (a tombstone) for each instance that the user was removed from.
    /// </summary>
    /// <param name="key">The lookup key of the user's name; see <see cref="UserName"/>.</param>
    public IReadOnlyList<UserTombstone> RemovalsOf(string component, string key)
    {
        store.TryFlush();
        return store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(
                "SELECT key, value FROM former_users WHERE key > ?1 AND key < ?2 AND substr(key, -length(?3)) = ?3 ORDER BY key"
            );
            rows.Bind(1, $"{component}/").Bind(2, $"{component}/{UserRow.End}").Bind(3, $"/{key}");
            return ReadRemoved(rows).Where(user => !user.IsUnnamed).ToList();
        });
    }

    /// <summary>Returns the names of an instance's users who were in another instance at the given time.</summary>
    internal IReadOnlyList<string> MovedInSince(InstanceId instance, long timeMs)
    {
        store.TryFlush();
        var later = store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(
                "SELECT key, value FROM former_users WHERE key > ?1 AND key < ?2 AND json_extract(value, '$.time_ms') > ?3"
            );
            rows.Bind(1, $"{instance.Component}/").Bind(2, $"{instance.Component}/{UserRow.End}").Bind(3, timeMs);
            return ReadRemoved(rows);
        });

        // A move has deleted the data that it left. A pending deletion belongs to a removal or to a read replica.
        return
        [
            .. from departures in later.Where(item => !item.IsDeletionPending).GroupBy(item => item.Key)
            let user = Get(instance.Component, departures.Key)
            where user?.Instance == instance
            let first = departures
                .Where(item => string.CompareOrdinal(item.RemovedAt, user!.CreatedAt) > 0)
                .MinBy(item => item.RemovedAt, StringComparer.Ordinal)
            where first is not null && first.Instance != instance
            select user!.Name,
        ];
    }

    /// <summary>
    /// Returns the row keys of removed users' records that are older than the given time, up to a limit. Each instance's oldest
    /// records come first.
    /// </summary>
    /// <param name="timeMs">The cutoff in cluster time.</param>
    public IReadOnlyList<string> RemovedBefore(long timeMs, int limit)
    {
        store.TryFlush();
        return store.ReadRows(database =>
        {
            using var rows = database.PrepareOnce(
                "SELECT key FROM former_users WHERE json_extract(value, '$.time_ms') < ?1 AND json_extract(value, '$.left') IS NULL ORDER BY key LIMIT ?2"
            );
            rows.Bind(1, timeMs).Bind(2, limit);
            var found = new List<string>();
            while (rows.Step())
            {
                found.Add(rows.Text(0));
            }

            return found;
        });
    }

    private static List<UserTombstone> ReadRemoved(Statement rows)
    {
        var found = new List<UserTombstone>();
        while (rows.Step())
        {
            found.Add(UserTombstoneRow.Read(rows.Text(0), rows.Text(1)));
        }

        return found;
    }

    /// <summary>Reads a user on the thread that applies log entries, which has its own database connection.</summary>
    internal static User? Read(Statement find, string row) => Value(find, row) is { } found ? UserRow.Read(row, found) : null;

    private static string? Value(Statement find, string row)
    {
        if (!find.Bind(1, row).Step())
        {
            return null;
        }

        var value = find.Text(0);
        find.Reset();
        return value;
    }
}
