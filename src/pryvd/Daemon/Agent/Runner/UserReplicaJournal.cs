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
    /// <summary>Returns the cluster time up to which the replica has the user's writes, or null if it is not complete.</summary>
    /// <param name="target">Identifies the data that the replica's instance has now.</param>
    public long? DataMsOf(UserReplica replica, string target) =>
        Encoding.UTF8.GetString(local.Get(KeyOf(replica)) ?? []).Split(' ', 2) is [var time, var recordedTarget]
        && recordedTarget == target
        && long.TryParse(time, CultureInfo.InvariantCulture, out var dataMs)
            ? dataMs
            : null;

    /// <summary>Every pass is stored, because a restore overwrites a replica that appears older than the backup.</summary>
    public void Record(UserReplica replica, string target, long dataMs) =>
        local.Put(KeyOf(replica), Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{dataMs} {target}")));

    /// <summary>Records that the replica is not complete, before its data is replaced or deleted.</summary>
    public void Remove(UserReplica replica) => local.Delete(KeyOf(replica));

    private static string KeyOf(UserReplica replica) => $"user_replica/{replica.Id}";
}
