using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>What this node should run, according to its own copy of the state at one index.</summary>
/// <param name="Known">Whether that state knows the node. If not, the node is still catching up, and the state says nothing about its orders.</param>
/// <param name="Mine">The assignments of this node. An instance with parts has one for each of them.</param>
/// <param name="Recorded">The statuses that are recorded for them under the present generation.</param>
/// <param name="LongestLeaseMs">How long, on any clock, an earlier lease of this node can still be valid.</param>
public sealed record Orders(
    Epoch Epoch,
    LogIndex Applied,
    bool Known,
    ImmutableSortedDictionary<InstanceId, Assignment> Mine,
    ImmutableSortedDictionary<InstanceId, InstanceStatus> Recorded,
    long LongestLeaseMs)
{
    public static readonly Orders None = new(
        default, LogIndex.Zero, false, ImmutableSortedDictionary<InstanceId, Assignment>.Empty, ImmutableSortedDictionary<InstanceId, InstanceStatus>.Empty, 0);

    /// <summary>Whether the cluster records the code of a status, which it does from command set 5 on.</summary>
    public bool RecordsNotes { get; init; }

    /// <summary>Instances that do not start yet, because this node's disk may be an older image.</summary>
    public ImmutableHashSet<InstanceId> Unverified { get; init; } = [];

    public static Orders Of(ClusterState state, NodeId self, Epoch epoch, LogIndex applied)
    {
        var mine = state.Running.Assignments.On(self).SelectMany(ProgramsOf).ToImmutableSortedDictionary(a => a.Instance, a => a);
        var recorded = mine.Values.Where(a => !a.IsRelease).Select(a => (a.Instance, Status: state.Running.StatusOf(a.Whole ?? a))).Where(item => item.Status is not null).ToImmutableSortedDictionary(item => item.Instance, item => WholeFacts.OfPart(item.Status!, mine[item.Instance]));
        var longest = HealthTiming.WaitFor(HealthTiming.Of(state).LongestLease + TimeSpan.FromMilliseconds(state.Running.Graces.GetValueOrDefault(self)));
        return new Orders(epoch, applied, state.Nodes.Find(self) is { IsGone: false }, mine, recorded, (long)longest.TotalMilliseconds)
        {
            RecordsNotes = state.Cluster?.ClusterVersion >= Commands.CommandVersions.Fifth,
        };
    }

    /// <summary>All that its node runs for an instance.</summary>
    public static IEnumerable<Assignment> ProgramsOf(Assignment order) => ReleaseOrder.Of(order) is { } release ? PartOrders.Of(order).Append(release) : PartOrders.Of(order);

    /// <summary>Of a node that was taken out of the cluster: nothing runs there any more, whatever its own copy of the state says.</summary>
    public static Orders OfRemoved(Epoch epoch, LogIndex applied) => None with { Epoch = epoch, Applied = applied, Known = true };

    /// <summary>Whether both have the same orders and records. Changes elsewhere in the state do not matter.</summary>
    public bool SaysTheSameAs(Orders other) =>
        Epoch == other.Epoch && Known == other.Known && Unverified.SetEquals(other.Unverified)
        && Mine.Count == other.Mine.Count && Mine.Values.Zip(other.Mine.Values).All(pair => ReferenceEquals(pair.First, pair.Second))
        && Recorded.Count == other.Recorded.Count && Recorded.Values.Zip(other.Recorded.Values).All(pair => pair.First == pair.Second);
}
