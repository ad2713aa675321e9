using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>The cluster's record of one machine that runs a daemon.</summary>
public sealed record Node
{
    /// <summary>The number of state transitions that are kept in each node's history.</summary>
    public const int MaxTransitions = 100;

    public required NodeId Id { get; init; }

    public required string Name { get; init; }

    /// <summary>The address at which other nodes connect to this node, as host:port.</summary>
    public required string Address { get; init; }

    /// <summary>The host part of the address, without the port.</summary>
    public string Host => Address[..Address.LastIndexOf(':')].Trim('[', ']');

    /// <summary>The node's Raft member id. Not set for a node that is outside the Raft group (an observer).</summary>
    public required MemberId Member { get; init; }

    /// <summary>The Raft member id as text. Empty for a node outside the Raft group.</summary>
    public string MemberText => Member.IsNone ? "" : Member.ToString();

    public required NodeState State { get; init; }

    /// <summary>
    /// For an unreachable or dead node, the state that it had before. This decides which state the node gets when it comes back.
    /// Null for other nodes.
    /// </summary>
    public NodeState? PreviousState { get; init; }

    /// <summary>
    /// For an unreachable or dead node, whether the cluster has no sign of a failure: the machine has announced a shutdown, or it
    /// went away while there was no quorum.
    /// </summary>
    internal bool MayHaveShutDown { get; init; }

    /// <summary>For a node in maintenance, whether it has stopped reporting. Such a node is not declared dead.</summary>
    internal bool IsSilent { get; init; }

    /// <summary>Whether the node is cordoned: no new instances are placed on it, but its existing instances stay.</summary>
    public bool Cordoned { get; init; }

    public required NodeRole Role { get; init; }

    public required string Datacenter { get; init; }

    public required string Group { get; init; }

    /// <summary>
    /// Tags that are assigned to this node in the cluster, as opposed to tags that the node reports. They are stored by node
    /// name.
    /// </summary>
    public required TagSet Tags { get; init; }

    /// <summary>Tags that the node reports. Tags assigned by the cluster take precedence.</summary>
    public required TagSet ReportedTags { get; init; }

    /// <summary>The warnings that the node reports.</summary>
    public NodeWarnings Warnings { get; init; } = NodeWarnings.Empty;

    public required string Version { get; init; }

    /// <summary>The highest cluster version that the node's pryvd build supports.</summary>
    public required uint CommandVersion { get; init; }

    public required Certificate Certificate { get; init; }

    /// <summary>The public key used to encrypt secrets for this node, in SubjectPublicKeyInfo format.</summary>
    public required ByteString SealingKey { get; init; }

    /// <summary>The node's public WireGuard key in base64, or empty if the node has not reported one.</summary>
    public string NetworkKey { get; init; } = "";

    /// <summary>Whether a key rotation waits for the node to replace <see cref="NetworkKey"/>.</summary>
    internal bool IsNetworkKeyExpired { get; init; }

    /// <summary>The last <see cref="KeyState.Stage"/> that the node has confirmed.</summary>
    internal long KeyStage { get; init; }

    /// <summary>The impairment that the node reports, such as a full disk, or null.</summary>
    public NodeCondition? Condition { get; init; }

    /// <summary>Records the last time that the node restarted from an outdated disk image, or null if it never did.</summary>
    public OldDisk? OldDisk { get; init; }

    /// <summary>
    /// Whether error messages may advise the operator to treat this node as permanently lost. False if the node only has a full
    /// or slow disk, because its data is still intact.
    /// </summary>
    public bool MayBeAbandoned => Condition is null;

    /// <summary>
    /// Number of state transitions that the node has made. This equals the sequence number of its newest transition.
    /// </summary>
    public required long Transitions { get; init; }

    /// <summary>Index of the command that last changed this record.</summary>
    public required LogIndex Changed { get; init; }

    /// <summary>True if the node does not report, so that the state of its instances is unknown.</summary>
    public bool IsUnresponsive => State is NodeState.Unreachable or NodeState.Dead;

    /// <summary>
    /// Returns a copy of the node with the given state. If the new state means that the node is unresponsive, the previous state
    /// is saved.
    /// </summary>
    public Node WithState(NodeState state)
    {
        NodeState? previous = null;
        if (state is NodeState.Unreachable or NodeState.Dead)
        {
            previous = IsUnresponsive ? PreviousState : State;
        }

        return this with
        {
            State = state,
            PreviousState = previous,
            MayHaveShutDown = MayHaveShutDown && previous is not null,
            IsSilent = false,
        };
    }

    /// <summary>
    /// The state that an unresponsive node enters when it reports again. A node that was draining, decommissioning or in
    /// maintenance returns to that state. Any other node becomes ready.
    /// </summary>
    public NodeState StateOnReturn =>
        PreviousState is { } before and (NodeState.Draining or NodeState.Decommissioning or NodeState.Maintenance)
            ? before
            : NodeState.Ready;

    public bool IsRemoved => State == NodeState.Decommissioned;

    public TagSet EffectiveTags => ReportedTags.With(Tags);
}

/// <summary>Records that a node's disk was restored from an older image.</summary>
/// <param name="Ms">
/// The cluster time at which the data in the disk image was last in use. The node saves this time at every standby sync, so a
/// standby copy with an earlier time is older than the image.
/// </param>
/// <param name="SinceMs">Cluster time at which the node came back after its disk was restored from an old image.</param>
/// <param name="Since">Log index at which the node came back after its disk was restored from an old image.</param>
public sealed record OldDisk(long Ms, long SinceMs, LogIndex Since)
{
    /// <summary>Maximum difference between the cluster time on two nodes.</summary>
    private const long ClockToleranceMs = 1_000;

    /// <summary>Returns true if a snapshot of instance data taken at the given time is newer than the data on the disk.</summary>
    public bool IsBefore(long timeMs) => timeMs > Ms + ClockToleranceMs;

    /// <summary>Returns true if the restored disk may be missing a change that was made at the given time.</summary>
    public bool MayLack(long timeMs) => timeMs > Ms - ClockToleranceMs;
}

/// <summary>The intended Raft role of a node. With <see cref="Auto"/>, the leader chooses.</summary>
public enum NodeRole
{
    Auto,
    Voter,
    Observer,
    Witness,
}

/// <summary>The lifecycle state of a node. <see cref="NodeLifecycle"/> defines the valid transitions.</summary>
public enum NodeState
{
    Discovered,
    Commissioning,
    Ready,
    Draining,
    Maintenance,
    Unreachable,
    Dead,
    Decommissioning,
    Decommissioned,
}
