using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Agent.Core;

/// <summary>Agent state that must survive a daemon restart. Changes are persisted before the agent acts on them.</summary>
/// <param name="Through">
/// Identifies the newest instance assignment that this node has ever accepted. Cluster states older than that are ignored.
/// </param>
/// <param name="RunsBelow">Ids below this value may already have been given to started processes.</param>
/// <param name="Accepted">The instances that may be running or storing data on this node.</param>
public sealed record AgentMemory(
    AssignmentStamp Through,
    long RunsBelow,
    ImmutableSortedDictionary<InstanceId, AcceptedAssignment> Accepted
)
{
    public static readonly AgentMemory Empty = new(
        AssignmentStamp.None,
        1,
        ImmutableSortedDictionary<InstanceId, AcceptedAssignment>.Empty
    );
}

/// <summary>
/// Identifies how recent an assignment is. Values are compared first by cluster epoch, then by the log index of the command that
/// issued the assignment.
/// </summary>
public readonly record struct AssignmentStamp(Epoch Epoch, long Generation) : IComparable<AssignmentStamp>
{
    public static readonly AssignmentStamp None = new(default, 0);

    public static bool operator <(AssignmentStamp left, AssignmentStamp right) => left.CompareTo(right) < 0;

    public static bool operator >(AssignmentStamp left, AssignmentStamp right) => left.CompareTo(right) > 0;

    public static bool operator <=(AssignmentStamp left, AssignmentStamp right) => left.CompareTo(right) <= 0;

    public static bool operator >=(AssignmentStamp left, AssignmentStamp right) => left.CompareTo(right) >= 0;

    public int CompareTo(AssignmentStamp other) =>
        Epoch.Value.CompareTo(other.Epoch.Value) is var comparison and not 0
            ? comparison
            : Generation.CompareTo(other.Generation);

    public override string ToString() => $"epoch {Epoch.Value}, generation {Generation}";
}

/// <summary>
/// The instance's last assignment to this node. Includes the stop settings, which are still needed after the assignment is
/// removed.
/// </summary>
/// <param name="HomeMade">
/// Whether this node has created the instance's data folder under this assignment. The cluster may not know about the folder yet.
/// </param>
/// <param name="PreviousLease">
/// An earlier lease under which the instance may still be running elsewhere. Null once this node has started it.
/// </param>
public sealed record AcceptedAssignment(
    AssignmentStamp Stamp,
    StopPolicy Stop,
    bool HomeMade = false,
    InheritedLease? PreviousLease = null
)
{
    /// <summary>
    /// Whether the data folder may contain data of removed users. The instance serves no requests until that data is deleted.
    /// </summary>
    public bool HasRemovedUsers { get; init; }

    /// <summary>
    /// Hashes of the configuration that was last passed to the instance's process. See <see cref="Configuration.ContentHashes"/>.
    /// </summary>
    public ImmutableSortedDictionary<string, string> NotifiedHashes { get; init; } = Configuration.NoHashes;
}

/// <summary>
/// A lease granted before this node lost its data, or to an earlier machine with the same name. A process may still run under it,
/// which this daemon can neither see nor stop.
/// </summary>
/// <param name="EndBootMs">The time by which the lease is certain to have expired, on CLOCK_BOOTTIME.</param>
/// <param name="MaxDurationMs">
/// Maximum duration of the lease. If the machine reboots, the agent waits for this full duration again.
/// </param>
public sealed record InheritedLease(long EndBootMs, long MaxDurationMs)
{
    public InheritedLease ClampTo(long nowBootMs) =>
        EndBootMs <= nowBootMs + MaxDurationMs ? this : this with { EndBootMs = nowBootMs + MaxDurationMs };
}
