namespace Pryv.Consensus.Quorum;

/// <summary>
/// A quorum that needs a majority of the current voters. During a membership change, it also needs a majority of the old voters
/// (Raft, section 6).
/// </summary>
public readonly record struct JointQuorum(MajorityQuorum Incoming, MajorityQuorum Outgoing)
{
    public LogIndex Committed(Func<MemberId, LogIndex> acknowledged) =>
        LogIndex.Min(Incoming.Committed(acknowledged), Outgoing.Committed(acknowledged));

    public VoteResult Result(Func<MemberId, bool?> vote)
    {
        var incoming = Incoming.Result(vote);
        var outgoing = Outgoing.Result(vote);
        if (incoming == VoteResult.Lost || outgoing == VoteResult.Lost)
        {
            return VoteResult.Lost;
        }

        return incoming == VoteResult.Won && outgoing == VoteResult.Won ? VoteResult.Won : VoteResult.Pending;
    }
}
