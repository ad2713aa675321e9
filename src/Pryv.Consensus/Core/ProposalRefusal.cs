namespace Pryv.Consensus.Core;

/// <summary>The reason why a proposed log entry was rejected.</summary>
public enum ProposalRefusal
{
    None,

    /// <summary>This member is not the leader.</summary>
    NotLeader,

    /// <summary>A leadership transfer is in progress. The caller should retry shortly.</summary>
    Transferring,

    /// <summary>The leader has reached its limit for uncommitted entries. The caller should retry shortly.</summary>
    Busy,

    /// <summary>The membership change is invalid, or another membership change is in progress.</summary>
    InvalidChange,
}
