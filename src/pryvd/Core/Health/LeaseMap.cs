using System.Collections.Immutable;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Health;

/// <summary>
/// An immutable map from instances to leases. A node renews all its leases at once, so they are stored together, and a renewal
/// replaces one entry of the large tree instead of one for each lease.
/// </summary>
internal sealed record LeaseMap
{
    public static readonly LeaseMap Empty = new();

    private ImmutableDictionary<InstanceId, NodeId> Holders { get; init; } = [];

    /// <summary>The inner dictionaries are never modified once they are stored.</summary>
    private ImmutableDictionary<NodeId, Dictionary<InstanceId, Lease>> ByHolder { get; init; } = [];

    public int Count => Holders.Count;

    public IEnumerable<KeyValuePair<InstanceId, Lease>> All => ByHolder.Values.SelectMany(leases => leases);

    public Lease? Find(InstanceId instance) => Holders.TryGetValue(instance, out var holder) ? ByHolder[holder][instance] : null;

    /// <summary>Returns a lookup like <see cref="Find"/> that is faster for the leases of this node.</summary>
    public Func<InstanceId, Lease?> LookupFor(NodeId holder) =>
        ByHolder.TryGetValue(holder, out var own) ? instance => own.GetValueOrDefault(instance) ?? Find(instance) : Find;

    /// <summary>Adds or replaces leases. If an instance is listed twice, the last lease counts.</summary>
    public LeaseMap Set(NodeId holder, IEnumerable<(InstanceId Instance, Lease Lease)> leases)
    {
        var map = this;
        Dictionary<InstanceId, Lease>? own = null;
        foreach (var (instance, lease) in leases)
        {
            own ??= ByHolder.TryGetValue(holder, out var before) ? new(before) : [];
            if (!own.ContainsKey(instance))
            {
                map = map.Remove([instance]);
                map = map with { Holders = map.Holders.Add(instance, holder) };
            }

            own[instance] = lease;
        }

        return own is null ? this : map with { ByHolder = map.ByHolder.SetItem(holder, own) };
    }

    public LeaseMap Remove(IEnumerable<InstanceId> instances)
    {
        var map = this;
        foreach (var removed in instances.Where(Holders.ContainsKey).GroupBy(instance => Holders[instance]))
        {
            var remaining = ByHolder[removed.Key].ExceptBy(removed, item => item.Key).ToDictionary();
            map = new LeaseMap
            {
                Holders = map.Holders.RemoveRange(removed),
                ByHolder = remaining.Count == 0 ? map.ByHolder.Remove(removed.Key) : map.ByHolder.SetItem(removed.Key, remaining),
            };
        }

        return map;
    }
}
