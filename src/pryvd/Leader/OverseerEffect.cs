using Pryv.Internal.V1;

namespace Pryvd.Leader;

/// <summary>An action that the leader loop asks its runner to carry out.</summary>
public abstract record OverseerEffect
{
    private OverseerEffect()
    {
    }

    /// <summary>
    /// Asks a quorum to confirm that this node is the leader. The result arrives as <see cref="OverseerEvent.Confirmed"/>.
    /// </summary>
    public sealed record Confirm(long Round) : OverseerEffect;

    /// <summary>Proposes a command. The result arrives as <see cref="OverseerEvent.Answered"/>.</summary>
    /// <param name="Command">The command and its cause. The runner fills in version, time and actor.</param>
    public sealed record Propose(long Proposal, CommandEnvelope Command) : OverseerEffect;

    public sealed record Reply(long Ticket, AgentReportReply Message) : OverseerEffect;

    /// <summary>Rejects a report. The node retries.</summary>
    public sealed record Refuse(long Ticket, string Reason) : OverseerEffect;

    /// <summary>Transfers leadership to another voter, because this node is about to be updated.</summary>
    public sealed record HandOver : OverseerEffect;

    /// <summary>Reports a bug in pryvd that blocks one task. The other tasks continue.</summary>
    /// <param name="Work">Description of the task, worded to fit into the middle of a sentence.</param>
    public sealed record Fault(string Work, Exception Failure) : OverseerEffect;

    /// <summary>Writes a message to the daemon's log.</summary>
    public sealed record Say(bool Warning, string Message) : OverseerEffect;
}
