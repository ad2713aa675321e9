using Pryv.Consensus.Replication;

namespace Pryv.Consensus.Runner;

/// <summary>The outcome of a proposed command. <paramref name="Result"/> is the value that the state machine returned.</summary>
public sealed record ProposalResult(ProposalStatus Status, LogIndex Index, object? Result, string? Reason);
