using System.Collections.Immutable;
using System.Globalization;
using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Users;

/// <summary>
/// An immutable table of all read replicas of users' data. It is indexed by user, because every user lookup also needs that
/// user's replicas.
/// </summary>
public sealed record UserReplicaTable
{
    public static readonly UserReplicaTable Empty = new();

    private ImmutableDictionary<(string Component, string Key), ImmutableList<UserReplica>> ByUser { get; init; } =
        ImmutableDictionary<(string Component, string Key), ImmutableList<UserReplica>>.Empty;

    public int Count { get; private init; }

    /// <summary>All replicas, sorted by id.</summary>
    public IEnumerable<UserReplica> All =>
        ByUser.Values.SelectMany(replicas => replicas).OrderBy(replica => replica.Id, StringComparer.Ordinal);

    public bool Exists(Predicate<UserReplica> matches) => ByUser.Values.Any(replicas => replicas.Exists(matches));

    public ImmutableList<UserReplica> ForUser(string component, string key) => ByUser.GetValueOrDefault((component, key), []);

    public UserReplica? Find(string component, string key, int to) => ForUser(component, key).Find(replica => replica.To == to);

    public UserReplicaTable Put(UserReplica replica) => Remove(replica).With(replica, replicas => replicas.Add(replica), 1);

    public UserReplicaTable Remove(UserReplica replica) =>
        Find(replica.Component, replica.Key, replica.To) is { } old ? With(replica, replicas => replicas.Remove(old), -1) : this;

    private UserReplicaTable With(
        UserReplica replica,
        Func<ImmutableList<UserReplica>, ImmutableList<UserReplica>> change,
        int countDelta
    )
    {
        var (user, replicas) = ((replica.Component, replica.Key), change(ForUser(replica.Component, replica.Key)));
        return new UserReplicaTable
        {
            ByUser = replicas.IsEmpty ? ByUser.Remove(user) : ByUser.SetItem(user, replicas),
            Count = Count + countDelta,
        };
    }
}

/// <summary>A read replica of a user's data on another instance.</summary>
/// <param name="Key">The lookup key of the user's name.</param>
/// <param name="Name">The user's name.</param>
/// <param name="To">Ordinal of the instance that stores the replica.</param>
/// <param name="Part">
/// The name of the subset of the user's data to replicate, as the component defines it. Empty for all data.
/// </param>
public sealed record UserReplica(string Component, string Key, string Name, int To, string Part, LogIndex Changed)
{
    public InstanceId Instance => new(Component, To);

    /// <summary>A unique id of the form COMPONENT/KEY/ORDINAL.</summary>
    public string Id => string.Create(CultureInfo.InvariantCulture, $"{Component}/{Key}/{To}");
}
