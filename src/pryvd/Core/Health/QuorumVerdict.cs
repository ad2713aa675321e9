namespace Pryvd.Health;

/// <summary>The way in which a command takes a node away from the quorum.</summary>
internal enum Departure
{
    /// <summary>The machine or its daemon is off for a while.</summary>
    SwitchOff,

    Removal,

    /// <summary>The node loses the duty of a manager, and keeps running.</summary>
    DutyChange,
}

internal enum QuorumOutcome
{
    Spared,

    /// <summary>The node can be spared when the voters have changed, which the leader does by itself.</summary>
    AfterHandover,

    Needed,
}

/// <param name="Message">Why the node is needed and what to do, or a warning about a node that is spared. May be empty.</param>
internal sealed record QuorumVerdict(QuorumOutcome Outcome, string Message = "")
{
    public static readonly QuorumVerdict Spared = new(QuorumOutcome.Spared);

    public static QuorumVerdict OnlyVoter(string node) =>
        new(QuorumOutcome.Spared, $"{node} is the only voter, so writes and failovers pause while its daemon is down.");

    public static QuorumVerdict Handover(string node) =>
        new(QuorumOutcome.AfterHandover, $"waiting until the quorum no longer counts on {node}");
}
