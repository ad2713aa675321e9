using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Leader;

/// <summary>An input to the leader loop.</summary>
public abstract record LeaderEvent
{
    private LeaderEvent() { }

    /// <summary>This node is the leader, has committed an entry of its own term, and has applied all earlier entries.</summary>
    public sealed record LeadershipGained(ClusterState State, LogIndex Applied, Epoch Epoch) : LeaderEvent
    {
        /// <summary>Current cluster time. The time of the last command may be much older.</summary>
        public long TimeMs { get; init; } = State.TimeMs;

        /// <summary>For how long this node had known of leaders without an interruption when it was elected.</summary>
        internal TimeSpan QuorumAge { get; init; } = TimeSpan.MaxValue;

        /// <summary>The leader that this node followed until the election, if the quorum was not interrupted.</summary>
        internal MemberId Predecessor { get; init; } = MemberId.None;
    }

    /// <summary>This node is no longer the leader.</summary>
    public sealed record LeadershipLost : LeaderEvent;

    /// <summary>The state changed because a command was applied.</summary>
    public sealed record Changed(ClusterState State, LogIndex Applied) : LeaderEvent;

    /// <summary>A node's report arrived. The node id in the report matches the sender's certificate.</summary>
    /// <param name="Ticket">An id that associates the leader's reply with this report.</param>
    public sealed record Reported(long Ticket, AgentReport Report) : LeaderEvent;

    /// <summary>Reports whether this node is still the leader, in reply to <see cref="LeaderEffect.Confirm"/>.</summary>
    /// <param name="Leads">True if a quorum confirmed this node's leadership after the check started. The state then includes
    /// everything committed before the check.</param>
    public sealed record Confirmed(long Round, bool Leads, ClusterState State, LogIndex Applied) : LeaderEvent
    {
        /// <summary>The current voters. Empty while they are being changed.</summary>
        public IReadOnlyList<MemberId> Voters { get; init; } = [];
    }

    /// <summary>The result of <see cref="LeaderEffect.Propose"/>.</summary>
    /// <param name="Index">Log index at which the command was applied.</param>
    /// <param name="Message">Why the command, or some of the changes in it, were rejected. Empty if nothing was rejected.</param>
    public sealed record Answered(long Proposal, ProposalOutcome Outcome, LogIndex Index, string Message) : LeaderEvent;

    /// <summary>The proxies were asked for the requests of the components whose updates are watched.</summary>
    internal sealed record RequestsCounted(ImmutableDictionary<string, VersionRequests[]> Requests) : LeaderEvent;

    /// <summary>An operator wants to stop an instance. The reply is <see cref="LeaderEffect.StopAnswered"/>.</summary>
    internal sealed record StopRequested(long Ticket, InstanceId Instance) : LeaderEvent;

    /// <summary>A periodic timer tick.</summary>
    public sealed record Tick : LeaderEvent;
}

/// <summary>The outcome of a proposal.</summary>
public enum ProposalOutcome
{
    /// <summary>The command was applied, although the state machine may have rejected some of the changes in it.</summary>
    Applied,

    /// <summary>The command was not accepted and will never be applied.</summary>
    Rejected,

    /// <summary>The command may or may not be applied later.</summary>
    Unknown,
}
