using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>An input to the leader loop.</summary>
public abstract record OverseerEvent
{
    private OverseerEvent()
    {
    }

    /// <summary>This node is the leader, has committed an entry of its own term, and has applied all earlier entries.</summary>
    public sealed record Led(ClusterState State, LogIndex Applied, Epoch Epoch) : OverseerEvent
    {
        /// <summary>Current cluster time. The time of the last command may be much older.</summary>
        public long TimeMs { get; init; } = State.TimeMs;
    }

    /// <summary>This node is no longer the leader.</summary>
    public sealed record Lost : OverseerEvent;

    /// <summary>The state changed because a command was applied.</summary>
    public sealed record Changed(ClusterState State, LogIndex Applied) : OverseerEvent;

    /// <summary>A node's report arrived. The node id in the report matches the sender's certificate.</summary>
    /// <param name="Ticket">Matches the reply to the request.</param>
    public sealed record Reported(long Ticket, AgentReport Report) : OverseerEvent;

    /// <summary>The result of <see cref="OverseerEffect.Confirm"/>.</summary>
    /// <param name="Leads">True if a quorum confirmed this node's leadership after the round started. The state then includes
    /// everything committed before the round.</param>
    public sealed record Confirmed(long Round, bool Leads, ClusterState State, LogIndex Applied) : OverseerEvent;

    /// <summary>The result of <see cref="OverseerEffect.Propose"/>.</summary>
    /// <param name="Index">Log index at which the command was applied.</param>
    /// <param name="Message">Why the command or a part of it was rejected, or empty.</param>
    public sealed record Answered(long Proposal, ProposalFate Fate, LogIndex Index, string Message) : OverseerEvent;

    /// <summary>A periodic timer tick.</summary>
    public sealed record Tick : OverseerEvent;
}

/// <summary>The outcome of a proposal.</summary>
public enum ProposalFate
{
    /// <summary>The command was applied, although the state machine may have rejected parts of it.</summary>
    Applied,

    /// <summary>The command was not accepted and will never be applied.</summary>
    NotTaken,

    /// <summary>The command may or may not be applied later.</summary>
    Unknown,
}
