using Pryv.Internal.V1;
using Pryvd.Operations;

namespace Pryvd.Leader;

/// <summary>
/// An action that the leader's logic returns for its caller to carry out, because the logic does no I/O itself.
/// </summary>
public abstract record LeaderEffect
{
    private LeaderEffect() { }

    /// <summary>
    /// Asks a quorum to confirm that this node is the leader. The result arrives as <see cref="LeaderEvent.Confirmed"/>.
    /// </summary>
    public sealed record Confirm(long Round) : LeaderEffect;

    /// <summary>Proposes a command. The result arrives as <see cref="LeaderEvent.Answered"/>.</summary>
    /// <param name="Command">
    /// The command and the reason for it. The code that carries out this action fills in the version, the time and the actor.
    /// </param>
    public sealed record Propose(long Proposal, CommandEnvelope Command) : LeaderEffect;

    public sealed record Reply(long Ticket, AgentReportReply Message) : LeaderEffect;

    /// <summary>Rejects a node's report. The node then sends the report again.</summary>
    public sealed record Refuse(long Ticket, string Reason) : LeaderEffect;

    /// <summary>Says whether the budget allows the stop of an instance.</summary>
    /// <param name="Hold">Why the instance must not stop, or null.</param>
    /// <param name="Proposal">
    /// Without a hold, the instance counts as stopped until <see cref="LeaderEvent.Answered"/> arrives for this proposal.
    /// </param>
    internal sealed record StopAnswered(long Ticket, StopHold? Hold, long Proposal) : LeaderEffect;

    /// <summary>Transfers leadership to another voter, because this node is about to be updated.</summary>
    public sealed record HandOver : LeaderEffect;

    /// <summary>Reports a bug in pryvd that blocks one of the leader's tasks. Its other tasks continue.</summary>
    /// <param name="Work">Description of the task, worded to fit into the middle of a sentence.</param>
    public sealed record Fault(string Work, Exception Failure) : LeaderEffect;

    /// <summary>Writes a message to the daemon's log.</summary>
    public sealed record Log(bool Warning, string Message) : LeaderEffect;
}
