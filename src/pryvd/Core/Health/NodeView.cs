using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Health;

/// <summary>The leader's view of a node, based on the node's last report.</summary>
public sealed record NodeView
{
    private static readonly TimeSpan OldAfter = TimeSpan.FromSeconds(30);

    /// <summary>When the report arrived.</summary>
    public required TimeSpan ReceivedAt { get; init; }

    public required string Run { get; init; }

    public required long Sequence { get; init; }

    public required NodeCapacity Capacity { get; init; }

    public required int Score { get; init; }

    public required TagSet Tags { get; init; }

    public required ImmutableHashSet<InstanceId> Differing { get; init; }

    public required bool IsPartial { get; init; }

    public required ImmutableHashSet<InstanceId> Claimed { get; init; }

    public required IReadOnlyList<Claim> Claims { get; init; }

    /// <inheritdoc cref="NodeReport.NonExclusive"/>
    internal IReadOnlyList<InstanceId> NonExclusive { get; init; } = [];

    /// <inheritdoc cref="NodeReport.WithOneOffs"/>
    internal IReadOnlyList<InstanceId> WithOneOffs { get; init; } = [];

    /// <summary>Whether the node cannot mount a mirror.</summary>
    internal bool LacksFuse { get; init; }

    /// <summary>Whether a mirrored standby on the node would refuse writes for lack of space.</summary>
    internal bool LacksStandbySpace { get; init; }

    /// <inheritdoc cref="NodeReport.Space"/>
    internal NodeSpace? Space { get; init; }

    /// <summary>Null until the node has measured it.</summary>
    internal Pryv.Internal.V1.MemoryReport? Memory { get; init; }

    public required HomeList Homes { get; init; }

    public required long Applied { get; init; }

    /// <inheritdoc cref="NodeReport.RoutingIndex"/>
    public long? RoutingIndex { get; init; }

    /// <summary>The leader's applied index when this report arrived.</summary>
    public long LeaderApplied { get; init; } = long.MaxValue;

    /// <summary>
    /// The log index that the node should have applied by now. This is the index that the leader had applied when the node's
    /// previous report arrived.
    /// </summary>
    public long Due { get; init; } = long.MaxValue;

    public required bool Stopping { get; init; }

    public required bool MachineEnds { get; init; }

    /// <inheritdoc cref="NodeReport.Promiser"/>
    public PromiserReport? Promiser { get; init; }

    /// <inheritdoc cref="NodeReport.EndsPromises"/>
    public bool EndsPromises { get; init; }

    public IReadOnlyList<WorkResult> Work { get; init; } = [];

    public ImmutableDictionary<InstanceId, ReplicaPosition> Positions { get; init; } =
        ImmutableDictionary<InstanceId, ReplicaPosition>.Empty;

    public ImmutableDictionary<InstanceId, Restarts> Restarts { get; init; } = ImmutableDictionary<InstanceId, Restarts>.Empty;

    public ImmutableDictionary<InstanceId, StandbyCopy> Standbys { get; init; } =
        ImmutableDictionary<InstanceId, StandbyCopy>.Empty;

    /// <summary>The time of the data in the newest frequent backup or archived log, by instance.</summary>
    public ImmutableDictionary<string, long> BackupMs { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <inheritdoc cref="NodeReport.BackupIntervals"/>
    public ImmutableDictionary<string, Pryv.V1.BackupInterval> BackupIntervals { get; init; } = [];

    /// <inheritdoc cref="NodeReport.HistoryMs"/>
    public ImmutableDictionary<string, long> HistoryMs { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <summary>
    /// The replication positions in the node's previous report. A replica's current position is compared with another replica's
    /// previous position, so that the result does not depend on which node reported first.
    /// </summary>
    public ImmutableDictionary<InstanceId, ReplicaPosition> PreviousPositions { get; init; } =
        ImmutableDictionary<InstanceId, ReplicaPosition>.Empty;

    /// <summary>The replication positions 30 to 60 seconds ago, or null if not known yet.</summary>
    public ImmutableDictionary<InstanceId, ReplicaPosition>? OldPositions { get; init; }

    /// <summary>
    /// Recently reported replication positions, with the time of the report. Once they are old enough, they become
    /// <see cref="OldPositions"/>.
    /// </summary>
    private (TimeSpan At, ImmutableDictionary<InstanceId, ReplicaPosition> Positions) Aging { get; init; }

    /// <param name="previous">What the leader knew about the node before this report.</param>
    /// <param name="now">When the report arrived.</param>
    public static NodeView Create(NodeReport report, NodeView? previous, TimeSpan now) =>
        WithOldPositions(
            previous,
            now,
            new()
            {
                ReceivedAt = now,
                Run = report.Run,
                Sequence = report.Sequence,
                Capacity = report.Capacity,
                Score = report.Score,
                Tags = report.Tags,
                Differing = [.. report.Differing],
                IsPartial = report.IsPartial,
                Claimed = ClaimedIn(report, previous),
                Claims = report.Claims,
                NonExclusive = report.NonExclusive,
                WithOneOffs = report.WithOneOffs,
                LacksFuse = report.LacksFuse,
                LacksStandbySpace = report.LacksStandbySpace,
                Space = report.Space,
                Memory = report.Memory,
                Homes = (previous?.Homes ?? HomeList.Empty).Merge(report.Homes),
                Applied = report.Applied,
                RoutingIndex = report.RoutingIndex,
                Stopping = report.Stopping,
                MachineEnds = report.MachineEnds,
                Promiser = report.Promiser,
                EndsPromises = report.EndsPromises,
                Work = report.Work,
                Positions = report.Positions,
                Restarts = report.Restarts,
                Standbys = report.Standbys,
                BackupMs = report.BackupMs,
                BackupIntervals = report.BackupIntervals,
                HistoryMs = report.HistoryMs,
                PreviousPositions = previous?.Positions ?? report.Positions,
            }
        );

    /// <summary>Most reports claim the same instances as the previous one, and share its set.</summary>
    private static ImmutableHashSet<InstanceId> ClaimedIn(NodeReport report, NodeView? previous)
    {
        var instances = report.Claims.Select(claim => claim.Instance);
        return previous is not null && previous.Claims.Select(claim => claim.Instance).SequenceEqual(instances)
            ? previous.Claimed
            : [.. instances];
    }

    private static NodeView WithOldPositions(NodeView? previous, TimeSpan now, NodeView next)
    {
        if (previous is null)
        {
            return next with { Aging = (now, next.Positions) };
        }

        if (now - previous.Aging.At < OldAfter)
        {
            return next with { OldPositions = previous.OldPositions, Aging = previous.Aging };
        }

        return next with
        {
            OldPositions = previous.Aging.Positions,
            Aging = (now, next.Positions),
        };
    }

    /// <summary>
    /// Whether two node reports are the same, ignoring values that change in every report. For the placement score, only zero
    /// versus nonzero matters.
    /// </summary>
    public bool IsEquivalentTo(NodeView other) =>
        Capacity == other.Capacity
        && Score > 0 == other.Score > 0
        && Tags.Equals(other.Tags)
        && Stopping == other.Stopping
        && MachineEnds == other.MachineEnds
        && Differing.SetEquals(other.Differing)
        && Claimed.SetEquals(other.Claimed)
        && Homes.Hash == other.Homes.Hash
        && Homes.IsKnown == other.Homes.IsKnown;
}
