namespace Pryv.Consensus.Membership;

/// <summary>One member of a configuration.</summary>
/// <param name="Id">The member, one log of one node.</param>
/// <param name="Node">The node's id, which outlives its members.</param>
/// <param name="Address">host:port of its peer port.</param>
/// <param name="Role">What it does now.</param>
/// <param name="Wanted">What it is to become.</param>
public sealed record Member(MemberId Id, string Node, string Address, MemberRole Role, WantedRole Wanted = WantedRole.Auto)
{
    /// <summary>Whether it elects and counts for commits.</summary>
    public bool Votes => Role is MemberRole.Voter or MemberRole.Witness;
}

/// <summary>What a member does in Raft.</summary>
public enum MemberRole : byte
{
    /// <summary>Receives the log, neither votes nor counts.</summary>
    Learner = 0,

    /// <summary>Elects, commits, may lead.</summary>
    Voter = 1,

    /// <summary>A voter that hosts nothing and gives leadership away as soon as it can.</summary>
    Witness = 2,
}

/// <summary>What an operator wants a member to become; autopilot gets it there.</summary>
public enum WantedRole : byte
{
    /// <summary>A voter when one is needed, a learner otherwise.</summary>
    Auto = 0,

    /// <summary>A voter as soon as it has caught up, even where that makes an even number of voters.</summary>
    Voter = 1,
    Witness = 2,

    /// <summary>Never a voter.</summary>
    Observer = 3,
}
