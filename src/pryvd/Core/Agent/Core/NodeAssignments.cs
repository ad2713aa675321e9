using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Projects;

namespace Pryvd.Agent.Core;

/// <summary>The instances assigned to this node, as of one Raft log index.</summary>
/// <param name="IsNodeKnown">Whether the cluster state includes this node. If false, the node is still catching up and its
/// assignments are unknown.</param>
/// <param name="Mine">
/// The assignments for this node. An instance that consists of several programs (parts) has one assignment per program.
/// </param>
/// <param name="Recorded">
/// The status that the cluster has recorded for each instance. Statuses from earlier assignments are left out.
/// </param>
/// <param name="MaxLeaseMs">
/// Maximum time for which a short lease that this node was granted can remain valid, as measured on any node's clock.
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
    /// Instances that must not start yet, because this node's disk may have been restored from an outdated image.
    /// </summary>
    public ImmutableHashSet<InstanceId> Unverified { get; init; } = [];

    public int NodeCount { get; init; }

    /// <summary>The assignments of all nodes.</summary>
    public AssignmentTable All { get; init; } = AssignmentTable.Empty;

    /// <summary>For each program that must not start yet, the separate part that it waits for.</summary>
    public ImmutableDictionary<InstanceId, string> Awaited { get; init; } = ImmutableDictionary<InstanceId, string>.Empty;

    /// <summary>The release steps that have already succeeded in their current version.</summary>
    public ImmutableHashSet<InstanceId> SucceededSteps { get; init; } = [];

    public ImmutableDictionary<InstanceId, UpgradeTrial> Trials { get; init; } =
        ImmutableDictionary<InstanceId, UpgradeTrial>.Empty;

    /// <summary>For each node, the guards that may extend its leases without a leader.</summary>
    public ImmutableDictionary<NodeId, PromiseGroup> PromiseGroups { get; init; } = [];

    /// <summary>Whether this node's guard may have to give promises or to request them.</summary>
    public bool UsesPromises { get; init; }

    /// <summary>Whether every node can record the reasons from <see cref="StatusReason.Promoting"/> on.</summary>
    public bool KnowsAllReasons { get; init; }

    /// <summary>
    /// Returns the maximum time for which an earlier lease of the instance can remain valid. A wait for a lifted one would never end.
    /// </summary>
    public long MaxLeaseMsOf(Assignment assignment)
    {
        var lease = (assignment.Parent ?? assignment).LongLease;
        return lease.IsLifted ? MaxLeaseMs : Math.Max(MaxLeaseMs, (long)HealthTiming.WaitFor(lease.MaxTtl).TotalMilliseconds);
    }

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
            NodeCount = state.Nodes.Count,
            All = state.Running.Assignments,
            Trials = state
                .Running.Assignments.On(self)
                .Select(assignment => (assignment.Instance, Trial: UpgradeTrial.Find(state, assignment)))
                .Where(item => item.Trial is not null)
                .ToImmutableDictionary(item => item.Instance, item => item.Trial!),
            PromiseGroups = state.Running.PromiseGroups,
            KnowsAllReasons = state.Cluster?.ClusterVersion >= Commands.FeatureVersions.FaultCodes,
            UsesPromises =
                state.Running.Assignments.On(self).Any(assignment => assignment.Spec.IsLeased)
                || state.Running.PromiseGroups.Values.Any(group => group.Promisers.Contains(self))
                || (
                    state.Nodes.Find(self) is { Member.IsNone: false }
                    && state.Running.Components.Values.Any(item => item.Spec.IsLeased)
                ),
            Awaited = mine
                .Values.Select(program => (program.Instance, Part: SeparateParts.FindAwaited(state, program)))
                .Where(item => item.Part is not null)
                .ToImmutableDictionary(item => item.Instance, item => item.Part!),
            SucceededSteps =
            [
                .. mine
                    .Values.Where(program =>
                        ReleaseSteps.IsStep(program) && ReleaseSteps.HaveSucceeded(state.Running, program.Parent!)
                    )
                    .Select(program => program.Instance),
            ],
        };
    }

    /// <summary>Adds the one-off containers that may still run.</summary>
    public NodeAssignments With(IEnumerable<Assignment> oneOffs) =>
        this with
        {
            Mine = Mine.SetItems(
                oneOffs
                    .Where(item => OneOffs.Fits(item, All.Find(item.Instance.Parent)))
                    .Select(item => KeyValuePair.Create(item.Instance, item))
            ),
        };

    /// <summary>
    /// Splits an instance's assignment into one per process: each service, the 'release' hook, and each temporary process that
    /// serves requests during an update.
    /// </summary>
    public static IEnumerable<Assignment> ProgramsOf(Assignment assignment)
    {
        var programs = PartAssignments.For(assignment).Concat(StandIns.For(assignment));
        return ReleaseAssignment.For(assignment) is { } release ? programs.Append(release) : programs;
    }

    /// <summary>
    /// Creates an empty set of assignments for a node that was removed from the cluster. It is used instead of the assignments in
    /// the node's own copy of the cluster state.
    /// </summary>
    public static NodeAssignments ForRemovedNode(Epoch epoch, LogIndex applied) =>
        None with
        {
            Epoch = epoch,
            Applied = applied,
            IsNodeKnown = true,
        };

    /// <summary>
    /// Whether both objects have the same instance assignments and statuses. The rest of the cluster state is ignored.
    /// </summary>
    public bool IsEquivalentTo(NodeAssignments other) =>
        Epoch == other.Epoch
        && IsNodeKnown == other.IsNodeKnown
        && ReferenceEquals(PromiseGroups, other.PromiseGroups)
        && Unverified.SetEquals(other.Unverified)
        && SucceededSteps.SetEquals(other.SucceededSteps)
        && Trials.Count == other.Trials.Count
        && Trials.All(other.Trials.Contains)
        && Awaited.Count == other.Awaited.Count
        && Awaited.All(other.Awaited.Contains)
        && Mine.Count == other.Mine.Count
        && Mine.Values.Zip(other.Mine.Values).All(pair => ReferenceEquals(pair.First, pair.Second))
        && Recorded.Count == other.Recorded.Count
        && Recorded.Values.Zip(other.Recorded.Values).All(pair => pair.First == pair.Second);
}
