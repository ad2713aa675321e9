using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>This node's assignments, read from the local copy of the cluster state at one log index.</summary>
/// <param name="IsNodeKnown">Whether the cluster state includes this node. If false, the node is still catching up and its
/// assignments are unknown.</param>
/// <param name="Mine">
/// The assignments for this node. An instance that consists of several programs (parts) has one assignment per program.
/// </param>
/// <param name="Recorded">The statuses that the cluster has recorded for the current generation of each assignment.</param>
/// <param name="MaxLeaseMs">
/// Maximum time for which a lease that was granted to this node earlier can remain valid, as measured on any node's clock.
/// </param>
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

    /// <summary>
    /// Whether the cluster stores reason codes with instance statuses. Requires command set version 5 or later.
    /// </summary>
    public bool RecordsNotes { get; init; }

    /// <summary>
    /// Instances that must not start yet, because this node's disk may have been restored from an outdated image.
    /// </summary>
    public ImmutableHashSet<InstanceId> Unverified { get; init; } = [];

    public static NodeAssignments FromState(ClusterState state, NodeId self, Epoch epoch, LogIndex applied)
    {
        var mine = state.Running.Assignments.On(self).SelectMany(ProgramsOf).ToImmutableSortedDictionary(a => a.Instance, a => a);
        var recorded = mine
            .Values.Where(a => !a.IsAuxiliary)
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

    /// <summary>
    /// Splits an instance's assignment into one assignment per process: one for each part, one for the 'release' hook, and one
    /// for each temporary replacement process (stand-in).
    /// </summary>
    public static IEnumerable<Assignment> ProgramsOf(Assignment assignment)
    {
        var programs = PartAssignments.For(assignment).Concat(StandIns.For(assignment));
        return ReleaseAssignment.For(assignment) is { } release ? programs.Append(release) : programs;
    }

    /// <summary>
    /// Creates an empty set of assignments for a node that was removed from the cluster. This set overrides the node's local copy
    /// of the cluster state.
    /// </summary>
    public static NodeAssignments ForRemovedNode(Epoch epoch, LogIndex applied) =>
        None with
        {
            Epoch = epoch,
            Applied = applied,
            IsNodeKnown = true,
        };

    /// <summary>
    /// Whether both objects contain the same assignments and recorded statuses. Other changes in the cluster state are ignored.
    /// </summary>
    public bool IsEquivalentTo(NodeAssignments other) =>
        Epoch == other.Epoch
        && IsNodeKnown == other.IsNodeKnown
        && Unverified.SetEquals(other.Unverified)
        && Mine.Count == other.Mine.Count
        && Mine.Values.Zip(other.Mine.Values).All(pair => ReferenceEquals(pair.First, pair.Second))
        && Recorded.Count == other.Recorded.Count
        && Recorded.Values.Zip(other.Recorded.Values).All(pair => pair.First == pair.Second);
}
