using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Consensus.Membership;

namespace Pryvd.Leader;

/// <summary>
/// Tracks which Raft members store the cluster keys. A member is added when this leader sends it the keys, and removed when it
/// stops being a voter.
/// </summary>
/// <param name="self">The leader, which always stores the keys.</param>
internal sealed class KeyHolders(MemberId self)
{
    private ImmutableHashSet<MemberId> _voters = [];
    private Term _term;

    public ImmutableHashSet<MemberId> Known { get; private set; } = [];

    /// <summary>
    /// Stops counting members that are no longer voters as holders of the cluster keys, because such members delete their keys.
    /// When the Raft term changes, all other members are forgotten too, because another leader may have changed the voters in
    /// between.
    /// </summary>
    /// <param name="term">The leader's current term.</param>
    public void Update(Term term, Configuration configuration)
    {
        Known = term == _term ? Known : [];
        var voters = configuration.Voters.Select(m => m.Id).ToImmutableHashSet();
        Known = Known.Except(_voters.Except(voters)).Intersect(configuration.Members.Keys).Add(self);
        (_voters, _term) = (voters, term);
    }

    public void Add(IEnumerable<MemberId> members) => Known = Known.Union(members);
}
