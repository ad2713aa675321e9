namespace Pryv.Consensus;

/// <summary>
/// The state that a Raft member must write to disk before it replies (Raft, figure 2). The commit index is only a hint that
/// speeds up a restart.
/// </summary>
public readonly record struct HardState(Term Term, MemberId VotedFor, LogIndex Commit);
