using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>The assignments of this node, according to its local state at one log index.</summary>
/// <param name="IsNodeKnown">Whether that state includes the node. If not, the node is still catching up and its assignments are
/// unknown.</param>
/// <param name="Mine">The assignments. An instance with parts has one per part.</param>
/// <param name="Recorded">Their recorded statuses under the current generation.</param>
/// <param name="MaxLeaseMs">Maximum time, on any clock, for which an earlier lease of this node can remain valid.</param>
public sealed record NodeAssignments(
    Epoch Epoch,
    LogIndex Applied,
    bool IsNodeKnown,
    ImmutableSortedDictionary<InstanceId, Assignment> Mine,
    ImmutableSortedDictionary<InstanceId, InstanceStatus> Recorded,
    long MaxLeaseMs
)
{
    public static readonly NodeAssignments None = new(
        default,
        LogIndex.Zero,
        false,
        ImmutableSortedDictionary<InstanceId, Assignment>.Empty,
        ImmutableSortedDictionary<InstanceId, InstanceStatus>.Empty,
        0
    );

    /// <summary>Whether the cluster records the code of a status, which it does from command set 5 on.</summary>
    public bool RecordsNotes { get; init; }

    /// <summary>Instances that do not start yet, because this node's disk may be an older image.</summary>
    public ImmutableHashSet<InstanceId> Unverified { get; init; } = [];

    public static NodeAssignments FromState(ClusterState state, NodeId self, Epoch epoch, LogIndex applied)
    {
        var mine = state.Running.Assignments.On(self).SelectMany(ProgramsOf).ToImmutableSortedDictionary(a => a.Instance, a => a);
        var recorded = mine
            .Values.Where(a => !a.IsRelease)
            .Select(a => (a.Instance, Status: state.Running.StatusOf(a.Parent ?? a)))
            .Where(item => item.Status is not null)
            .ToImmutableSortedDictionary(
                item => item.Instance,
                item => PartAggregator.StatusOfPart(item.Status!, mine[item.Instance])
            );
        var maxLease = HealthTiming.WaitFor(
            HealthTiming.From(state).MaxLease + TimeSpan.FromMilliseconds(state.Running.Graces.GetValueOrDefault(self))
        );
        return new NodeAssignments(
            epoch,
            applied,
            state.Nodes.Find(self) is { IsRemoved: false },
            mine,
            recorded,
            (long)maxLease.TotalMilliseconds
        )
        {
            RecordsNotes = state.Cluster?.ClusterVersion >= Commands.CommandVersions.Fifth,
        };
    }

    /// <summary>Expands an instance's assignment into one per part, plus one for the release hook.</summary>
    public static IEnumerable<Assignment> ProgramsOf(Assignment assignment) =>
        ReleaseAssignment.For(assignment) is { } release
            ? PartAssignments.For(assignment).Append(release)
            : PartAssignments.For(assignment);

    /// <summary>The empty assignments of a node that was removed from the cluster. They override its local state.</summary>
    public static NodeAssignments ForRemovedNode(Epoch epoch, LogIndex applied) =>
        None with
        {
            Epoch = epoch,
            Applied = applied,
            IsNodeKnown = true,
        };

    /// <summary>Whether both have the same assignments and recorded statuses. Other changes of the state are ignored.</summary>
    public bool IsEquivalentTo(NodeAssignments other) =>
        Epoch == other.Epoch
        && IsNodeKnown == other.IsNodeKnown
        && Unverified.SetEquals(other.Unverified)
        && Mine.Count == other.Mine.Count
        && Mine.Values.Zip(other.Mine.Values).All(pair => ReferenceEquals(pair.First, pair.Second))
        && Recorded.Count == other.Recorded.Count
        && Recorded.Values.Zip(other.Recorded.Values).All(pair => pair.First == pair.Second);
}
