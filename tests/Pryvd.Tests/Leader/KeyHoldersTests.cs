using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Leader;

namespace Pryvd.Tests.Leader;

/// <summary>A leader promotes a member to voter only when it is certain that the member holds the cluster's keys.</summary>
public sealed class KeyHoldersTests
{
    private readonly KeyHolders _holders = new(Id(1));

    [Fact]
    public void The_leader_and_members_that_received_the_keys_hold_them()
    {
        _holders.Update(new Term(1), CreateConfiguration([1], [2, 3]));
        _holders.Add([Id(2)]);
        _holders.Update(new Term(1), CreateConfiguration([1, 2], [3]));
        Assert.Equal([Id(1), Id(2)], _holders.Known.Order());
    }

    [Fact]
    public void A_demoted_or_removed_member_holds_no_keys()
    {
        _holders.Update(new Term(1), CreateConfiguration([1, 2, 3], []));
        _holders.Add([Id(2), Id(3)]);
        _holders.Update(new Term(1), CreateConfiguration([1, 2], [3]));
        Assert.Equal([Id(1), Id(2)], _holders.Known.Order());
        _holders.Update(new Term(1), CreateConfiguration([1], []));
        Assert.Equal([Id(1)], _holders.Known);
    }

    [Fact]
    public void Holders_known_from_an_earlier_term_are_forgotten()
    {
        _holders.Update(new Term(1), CreateConfiguration([1], [2, 3]));
        _holders.Add([Id(2)]);

        // Under another leader, member 2 may have been promoted, then demoted, and have dropped its keys.
        _holders.Update(new Term(3), CreateConfiguration([1], [2, 3]));
        Assert.Equal([Id(1)], _holders.Known);
    }

    private static MemberId Id(int number) => new((ulong)number);

    private static Configuration CreateConfiguration(int[] voters, int[] learners) =>
        new(voters.Select(v => Member(v, MemberRole.Voter)).Concat(learners.Select(l => Member(l, MemberRole.Learner))), []);

    private static Member Member(int number, MemberRole role) => new(Id(number), $"n{number}", $"n{number}:7411", role);
}
