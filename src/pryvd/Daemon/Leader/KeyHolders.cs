using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Consensus.Membership;

namespace Pryvd.Leader;

/// <summary>
/// Tracks which Raft members store the cluster keys. A member is added when this leader sends it the keys, and removed when it
/// stops being a voter or reports that it has no keys.
/// </summary>
/// <param name="self">The leader's member id.</param>
internal sealed class KeyHolders(MemberId self)
{
    private ImmutableHashSet<MemberId> _voters = [];
    private Term _term;

    public ImmutableHashSet<MemberId> Known { get; private set; } = [];

    /// <summary>
    /// Updates the set of members known to have the cluster keys. Former voters are dropped, because they delete their keys. In a
    /// new Raft term only this node stays in the set, because another leader may have changed the voters.
    /// </summary>
    public void Update(Term term, Configuration configuration)
    {
        Known = term == _term ? Known : [];
        var voters = configuration.Voters.Select(m => m.Id).ToImmutableHashSet();
        Known = Known.Except(_voters.Except(voters)).Intersect(configuration.Members.Keys).Add(self);
        (_voters, _term) = (voters, term);
    }

    public void Add(IEnumerable<MemberId> members) => Known = Known.Union(members);

    public void Remove(MemberId member) => Known = Known.Remove(member);
}
