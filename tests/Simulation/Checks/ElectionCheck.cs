using Pryv.Consensus;
using Pryv.Consensus.Core;

namespace Simulation;

/// <summary>
/// Checks election safety: one leader per term, and one vote per member and term, sent only after it is on disk (Raft, figure 2
/// and section 5.2).
/// </summary>
public sealed class ElectionCheck
{
    private readonly Dictionary<Term, MemberId> _leaders = [];
    private readonly Dictionary<(MemberId Voter, Term Term), MemberId> _votes = [];

    /// <summary>Returns true the first time the term's leader is recorded.</summary>
    public bool RecordLeader(MemberId member, Term term)
    {
        SimulationException.Require(
            !_leaders.TryGetValue(term, out var known) || known == member,
            $"election safety: {known} and {member} lead term {term}"
        );
        return _leaders.TryAdd(term, member);
    }

    /// <summary>
    /// A candidate's term and vote must be on disk first. Otherwise, after a crash, a second campaign in the same term could win
    /// with the votes for the first.
    /// </summary>
    public static void CheckVoteRequest(Machine machine, RaftCore core, Message.Vote request)
    {
        var durable = machine.Durable.HardState;
        SimulationException.Require(
            durable.Term > request.Term || (durable.Term == request.Term && durable.VotedFor == request.From),
            $"durable before visible: {machine.Name} asks for votes in term {request.Term}, on its disk is {Describe.Format(durable)}"
        );
        SimulationException.Require(
            core.Role != RaftRole.Candidate || core.Term != request.Term || machine.Durable.Contains(request.Last),
            $"durable before visible: {machine.Name} asks for votes with a log up to {Describe.Format(request.Last)}, its disk ends at {machine.Durable.Last}"
        );
    }

    public void CheckVote(Machine machine, Message.VoteReply vote)
    {
        if (!vote.Granted)
        {
            return;
        }

        var durable = machine.Durable.HardState;
        SimulationException.Require(
            durable.Term > vote.Term || (durable.Term == vote.Term && durable.VotedFor == vote.To),
            $"durable before visible: {machine.Name} votes for {vote.To} in term {vote.Term}, on its disk is {Describe.Format(durable)}"
        );
        SimulationException.Require(
            !_votes.TryGetValue((vote.From, vote.Term), out var known) || known == vote.To,
            $"election safety: {machine.Name} votes for {known} and for {vote.To} in term {vote.Term}"
        );
        _votes[(vote.From, vote.Term)] = vote.To;
    }
}
