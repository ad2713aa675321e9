using System.Collections.Immutable;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Health;

public sealed record NodeReport
{
    public required NodeId Node { get; init; }

    /// <summary>Identifies the daemon process. It changes with each start.</summary>
    public required string Run { get; init; }

    /// <summary>Increases with each report of the same daemon process.</summary>
    public required long Sequence { get; init; }

    public required NodeCapacity Capacity { get; init; }

    /// <summary>How suitable the node is for new instances, from 0 (accepts none) to 100.</summary>
    public required int Score { get; init; }

    /// <summary>The tags that the node's plugins printed. See O7 in docs/contributing/promises.md.</summary>
    public TagSet Tags { get; init; } = TagSet.Empty;

    /// <summary>Instances whose actual state on the node differs from the state recorded in the cluster.</summary>
    public IReadOnlyList<InstanceId> Differing { get; init; } = [];

    /// <summary>Whether the list in <c>Differing</c> may be incomplete.</summary>
    public bool IsPartial { get; init; }

    public IReadOnlyList<Claim> Claims { get; init; } = [];

    /// <summary>The instances with a process on the node that may run twice, or that are no longer assigned to the node.</summary>
    internal IReadOnlyList<InstanceId> NonExclusive { get; init; } = [];

    /// <summary>The instances with a one-off container.</summary>
    internal IReadOnlyList<InstanceId> WithOneOffs { get; init; } = [];

    /// <summary>Whether the node cannot mount a mirror.</summary>
    internal bool LacksFuse { get; init; }

    /// <summary>Whether a mirrored standby on the node would refuse writes for lack of space.</summary>
    internal bool LacksStandbySpace { get; init; }

    /// <summary>Null until the daemon has looked at its disks.</summary>
    internal NodeSpace? Space { get; init; }

    internal MemoryReport? Memory { get; init; }

    public HomeList Homes { get; init; } = HomeList.Empty;

    /// <summary>The node has applied everything up to this index.</summary>
    public required long Applied { get; init; }

    /// <summary>
    /// The node's proxies and private network reflect the cluster state up to this index. Null if the node has neither.
    /// </summary>
    public long? RoutingIndex { get; init; }

    /// <summary>Whether the node asks how far the routing of all nodes has been updated.</summary>
    public bool AwaitsRouting { get; init; }

    /// <summary>The daemon is about to stop as planned.</summary>
    public bool Stopping { get; init; }

    /// <summary>Progress of the job steps that are assigned to the node.</summary>
    public IReadOnlyList<WorkResult> Work { get; init; } = [];

    /// <summary>Replication positions of the replicas on this node, if they report a position.</summary>
    public ImmutableDictionary<InstanceId, ReplicaPosition> Positions { get; init; } =
        ImmutableDictionary<InstanceId, ReplicaPosition>.Empty;

    public ImmutableDictionary<InstanceId, Restarts> Restarts { get; init; } = ImmutableDictionary<InstanceId, Restarts>.Empty;

    /// <summary>The standby copies of instance data that are stored on the node.</summary>
    public ImmutableDictionary<InstanceId, StandbyCopy> Standbys { get; init; } =
        ImmutableDictionary<InstanceId, StandbyCopy>.Empty;

    /// <summary>The time of the data in the newest frequent backup or archived log, by instance.</summary>
    public ImmutableDictionary<string, long> BackupMs { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <summary>How often the node backs up each instance between the scheduled backups.</summary>
    public ImmutableDictionary<string, Pryv.V1.BackupInterval> BackupIntervals { get; init; } = [];

    /// <summary>The time of the oldest history snapshot on the node, by instance.</summary>
    public ImmutableDictionary<string, long> HistoryMs { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <summary>The machine is shutting down: its instances stop, and this daemon process starts no new ones.</summary>
    public bool MachineEnds { get; init; }

    /// <summary>The state of the node's guard as a promiser, or null if the guard takes no part in promises.</summary>
    public PromiserReport? Promiser { get; init; }

    /// <summary>The node has lost its data, and a guard from before may still get promises in its name.</summary>
    public bool EndsPromises { get; init; }
}

/// <summary>A node's capacity for instances, in thousandths of a processor and mebibytes.</summary>
public readonly record struct NodeCapacity(int CpuMillis, int MemoryMb);
