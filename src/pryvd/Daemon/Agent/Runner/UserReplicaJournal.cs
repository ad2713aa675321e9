using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Pryvd.Model.Users;
using Pryvd.Store;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Records how old the data of each user's replica on this node is. The record is on disk, because a replica must be able to
/// take over after this daemon has restarted. Writers hold the user's lock.
/// </summary>
internal sealed class UserReplicaJournal(LocalStore local)
{
    /// <summary>After a restart of the daemon, a replica may appear this much older than it is.</summary>
    private const long SaveIntervalMs = 60_000;

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>Returns the cluster time up to which the replica has the user's writes, or null if it is not complete.</summary>
    /// <param name="target">Identifies the data that the replica's instance has now.</param>
    public long? DataMsOf(UserReplica replica, string target)
    {
        var entry = _entries.GetValueOrDefault(replica.Id) ?? Read(replica);
        return entry?.Target == target ? entry.DataMs : null;
    }

    public void Record(UserReplica replica, string target, long dataMs)
    {
        var entry = new Entry(target, dataMs, SavedMs: dataMs);
        if (
            _entries.GetValueOrDefault(replica.Id) is { } last
            && last.Target == target
            && Math.Abs(dataMs - last.SavedMs) < SaveIntervalMs
        )
        {
            _entries[replica.Id] = entry with { SavedMs = last.SavedMs };
            return;
        }

        local.Put(KeyOf(replica), Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{dataMs} {target}")));
        _entries[replica.Id] = entry;
    }

    /// <summary>Records that the replica is not complete, before its data is replaced or deleted.</summary>
    public void Remove(UserReplica replica)
    {
        local.Delete(KeyOf(replica));
        _entries.TryRemove(replica.Id, out _);
    }

    private Entry? Read(UserReplica replica) =>
        Encoding.UTF8.GetString(local.Get(KeyOf(replica)) ?? []).Split(' ', 2) is [var time, var target]
        && long.TryParse(time, CultureInfo.InvariantCulture, out var dataMs)
            ? new Entry(target, dataMs, dataMs)
            : null;

    private static string KeyOf(UserReplica replica) => $"user_replica/{replica.Id}";

    private sealed record Entry(string Target, long DataMs, long SavedMs);
}
