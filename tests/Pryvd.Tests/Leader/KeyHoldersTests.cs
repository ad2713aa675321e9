using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Leader;

namespace Pryvd.Tests.Leader;

/// <summary>A leader promotes a member to voter only when it is certain that the member holds the cluster's keys.</summary>
public sealed class KeyHoldersTests
{
    private readonly KeyHolders _holders = new(Id(1));

    [Fact]
    public void Who_was_given_keys_and_who_leads_hold_them()
    {
        _holders.Look(new Term(1), Of([1], [2, 3]));
        _holders.Given([Id(2)]);
        _holders.Look(new Term(1), Of([1, 2], [3]));
        Assert.Equal([Id(1), Id(2)], _holders.Known.Order());
    }

    [Fact]
    public void Who_ceased_to_vote_or_left_holds_none()
    {
        _holders.Look(new Term(1), Of([1, 2, 3], []));
        _holders.Given([Id(2), Id(3)]);
        _holders.Look(new Term(1), Of([1, 2], [3]));
        Assert.Equal([Id(1), Id(2)], _holders.Known.Order());
        _holders.Look(new Term(1), Of([1], []));
        Assert.Equal([Id(1)], _holders.Known);
    }

    [Fact]
    public void What_was_known_in_an_earlier_leadership_counts_no_more()
    {
        _holders.Look(new Term(1), Of([1], [2, 3]));
        _holders.Given([Id(2)]);

        // Under another leader, member 2 may have been promoted, then demoted, and have dropped its keys.
        _holders.Look(new Term(3), Of([1], [2, 3]));
        Assert.Equal([Id(1)], _holders.Known);
    }

    private static MemberId Id(int number) => new((ulong)number);

    private static Configuration Of(int[] voters, int[] learners) =>
        new(voters.Select(v => Member(v, MemberRole.Voter)).Concat(learners.Select(l => Member(l, MemberRole.Learner))), []);

    private static Member Member(int number, MemberRole role) => new(Id(number), $"n{number}", $"n{number}:7411", role);
}
