namespace Pryv.Consensus.Replication;

/// <summary>The outcome of a proposed command.</summary>
public enum ProposalStatus
{
    /// <summary>The proposal was committed and applied.</summary>
    Applied,

    /// <summary>The proposal was rejected because this member is not the leader.</summary>
    NotLeader,

    /// <summary>
    /// The proposal was rejected temporarily, because too many entries are uncommitted or a leadership transfer is in progress.
    /// </summary>
    Busy,

    /// <summary>The proposal was rejected because it is an invalid membership change.</summary>
    Invalid,

    /// <summary>
    /// This member lost leadership before the proposal was committed. The proposal may or may not be applied later.
    /// </summary>
    Unknown,
}
