namespace Pryv.Consensus.Replication;

/// <summary>
/// The leader's uncommitted proposals, in log order. Each proposal records its term, because the member may lose and regain
/// leadership between two checks.
/// </summary>
internal sealed class PendingProposals
{
    private readonly Queue<(LogIndex Index, Term Term, long Token)> _waiting = new();

    public void Add(LogIndex index, Term term, long token) => _waiting.Enqueue((index, term, token));

    /// <summary>
    /// Removes and returns the proposals up to the committed index <paramref name="last"/>. Their callers get a reply once the
    /// entries are applied.
    /// </summary>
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

    /// <summary>
    /// Reports an unknown outcome for proposals made in terms that this member no longer leads. The next leader may commit or
    /// overwrite them.
    /// </summary>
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
