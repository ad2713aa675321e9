namespace Pryv.Consensus.Membership;

/// <summary>One member of the Raft cluster.</summary>
/// <param name="Id">The member id. A node gets a new member id whenever it starts a new log.</param>
/// <param name="Node">The node's id, which stays the same even if the node gets a new member id.</param>
/// <param name="Address">The address (host:port) at which other nodes reach the member.</param>
/// <param name="Wanted">The role that the member should eventually have.</param>
public sealed record Member(MemberId Id, string Node, string Address, MemberRole Role, WantedRole Wanted = WantedRole.Auto)
{
    /// <summary>Whether the member votes in elections and counts towards the commit quorum.</summary>
    public bool Votes => Role is MemberRole.Voter or MemberRole.Witness;
}

/// <summary>A member's role in the Raft cluster.</summary>
public enum MemberRole : byte
{
    /// <summary>The member receives the log, but does not vote or count towards a quorum.</summary>
    Learner = 0,

    /// <summary>The member votes, counts towards the commit quorum and may become the leader.</summary>
    Voter = 1,

    /// <summary>A voter that runs no workloads. If elected leader, it transfers the leadership as soon as it can.</summary>
    Witness = 2,
}

/// <summary>The role that an operator requests for a member. Automatic voter management (autopilot) makes the change.</summary>
public enum WantedRole : byte
{
    /// <summary>The member becomes a voter if one is needed, and is otherwise a non-voting learner.</summary>
    Auto = 0,

    /// <summary>The member becomes a voter as soon as it has caught up, even if this makes the number of voters even.</summary>
    Voter = 1,
    Witness = 2,

    /// <summary>The member never becomes a voter.</summary>
    Observer = 3,
}
