using Pryv.Consensus.Core;
using Pryv.Consensus.Membership;

namespace Pryv.Consensus.Runner;

/// <summary>An immutable snapshot of a Raft member's status, which any thread may read.</summary>
public sealed record ReplicaStatus(
    MemberId Self,
    RaftRole Role,
    MemberId Leader,
    Term Term,
    LogIndex Commit,
    LogIndex Applied,
    LogPosition Last,
    LogIndex Start,
    Configuration Configuration,
    LogIndex ConfigurationIndex,
    bool HasCommittedInTerm,
    bool IsTransferring,
    IReadOnlyList<MemberProgress> Members,
    string? LastDecision
);
