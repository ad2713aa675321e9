namespace Pryv.Consensus.Replication;

/// <summary>The proposals of a leadership that are not committed yet, in log order. Each knows its term: leadership may go and come back between two looks.</summary>
internal sealed class PendingProposals
{
    private readonly Queue<(LogIndex Index, Term Term, long Token)> _waiting = new();

    public void Add(LogIndex index, Term term, long token) => _waiting.Enqueue((index, term, token));

    /// <summary>Those up to <paramref name="last"/>, which is committed: their results answer them.</summary>
    public IReadOnlyList<(LogIndex Index, long Token)> Commit(LogIndex last)
    {
        List<(LogIndex Index, long Token)>? committed = null;
        while (_waiting.TryPeek(out var proposal) && proposal.Index <= last)
        {
            _waiting.Dequeue();
            (committed ??= []).Add((proposal.Index, proposal.Token));
        }

        return committed ?? (IReadOnlyList<(LogIndex Index, long Token)>)[];
    }

    /// <summary>Only proposals of the term that is led now are still known: others may be committed by the next leader, or replaced.</summary>
    public IEnumerable<ReplicaEffect> Lose(Term? led)
    {
        while (_waiting.TryPeek(out var proposal) && proposal.Term != led)
        {
            _waiting.Dequeue();
            yield return new ReplicaEffect.ProposalDone(
                proposal.Token,
                ProposalStatus.Unknown,
                proposal.Index,
                null,
                "leadership was lost before the entry was committed"
            );
        }
    }
}
