using Google.Protobuf;
using Pryv.Consensus;

namespace Pryvd.Model;

/// <summary>One machine with one daemon, as the cluster remembers it.</summary>
public sealed record Node
{
    /// <summary>How many transitions are kept for each node.</summary>
    public const int MaxTransitions = 100;

    public required NodeId Id { get; init; }

    public required string Name { get; init; }

    /// <summary>host:port of the peer port.</summary>
    public required string Address { get; init; }

    /// <summary>Where others reach it: the address without port.</summary>
    public string Host => Address[..Address.LastIndexOf(':')].Trim('[', ']');

    /// <summary>None for an observer.</summary>
    public required MemberId Member { get; init; }

    /// <summary>The member as records and rows write it; empty for an observer.</summary>
    public string MemberText => Member.IsNone ? "" : Member.ToString();

    public required NodeState State { get; init; }

    /// <summary>What it was before it fell silent, while it is unreachable or dead: as which it comes back. Else null.</summary>
    public NodeState? Before { get; init; }

    /// <summary>It gets no new instances, whatever its state; those that it has stay.</summary>
    public bool Cordoned { get; init; }

    public required NodeRole Role { get; init; }

    public required string Datacenter { get; init; }

    public required string Group { get; init; }

    /// <summary>Tags that the cluster gave it, remembered with its name.</summary>
    public required TagSet Tags { get; init; }

    /// <summary>Tags that the node says of itself; those given by the cluster win.</summary>
    public required TagSet ReportedTags { get; init; }

    /// <summary>Empty before command set 5, when nodes reported their warnings as tags.</summary>
    public NodeWarnings ReportedWarnings { get; init; } = NodeWarnings.Empty;

    public IEnumerable<NodeWarning> Warnings => ReportedWarnings.Count > 0 ? ReportedWarnings : LegacyWarningTags.Decode(ReportedTags);

    public required string Version { get; init; }

    /// <summary>The highest version of the command set that its build knows.</summary>
    public required uint CommandVersion { get; init; }

    public required Certificate Certificate { get; init; }

    /// <summary>SubjectPublicKeyInfo of the key that secrets for this node are sealed to.</summary>
    public required ByteString SealingKey { get; init; }

    /// <summary>What keeps it from working as it should, by its own word; null for nothing.</summary>
    public NodeTrouble? Trouble { get; init; }

    /// <summary>The last time that it came back with an older copy of its disk; null for never.</summary>
    public OldDisk? OldDisk { get; init; }

    /// <summary>
    /// Whether people may be told how to do without it for good. What it has is whole as long as only its disk is full or slow, and would be lost by that.
    /// </summary>
    public bool MayBeGivenUp => Trouble is null;

    /// <summary>How many transitions it has made; the newest has this number.</summary>
    public required long Transitions { get; init; }

    /// <summary>Index of the command that changed it last.</summary>
    public required LogIndex Changed { get; init; }

    /// <summary>Whether the cluster hears nothing of it, so that nobody knows what runs there.</summary>
    public bool IsSilent => State is NodeState.Unreachable or NodeState.Dead;

    /// <summary>The node in another state. One that falls silent keeps in mind what it was.</summary>
    public Node To(NodeState state) => this with
    {
        State = state,
        Before = state is not (NodeState.Unreachable or NodeState.Dead) ? null : IsSilent ? Before : State,
    };

    /// <summary>What a node that was silent is when it is heard again: what it was being drained or taken out for still holds.</summary>
    public NodeState Returning => Before is { } before and (NodeState.Draining or NodeState.Decommissioning or NodeState.Maintenance) ? before : NodeState.Ready;

    public bool IsGone => State == NodeState.Decommissioned;

    public TagSet EffectiveTags => ReportedTags.With(Tags);
}

/// <summary>An older copy of a node's disk took the place of the disk (M14).</summary>
/// <param name="Ms">Until when its homes were in use, in the cluster's time. The disk notes that with each round of a standby, so it has all that an older one has.</param>
/// <param name="SinceMs">When the node came back with it, in the cluster's time.</param>
/// <param name="Since">The same as an index.</param>
public sealed record OldDisk(long Ms, long SinceMs, LogIndex Since)
{
    /// <summary>By how much two nodes may differ on the cluster's time.</summary>
    private const long SlackMs = 1_000;

    /// <summary>Whether a copy of a home that was made then is newer than what the disk has.</summary>
    public bool IsBefore(long momentMs) => momentMs > Ms + SlackMs;

    /// <summary>Whether the disk may be from before something that happened then.</summary>
    public bool MayLack(long momentMs) => momentMs > Ms - SlackMs;
}

/// <summary>What a node is meant to be in Raft; <see cref="Auto"/> leaves it to the leader.</summary>
public enum NodeRole
{
    Auto,
    Voter,
    Observer,
    Witness,
}

/// <summary>Where a node stands in its life (M6); which steps are valid is in <see cref="NodeLifecycle"/>.</summary>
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
