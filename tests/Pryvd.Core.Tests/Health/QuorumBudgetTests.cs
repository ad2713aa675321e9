using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Health;
using Pryvd.Model;

namespace Pryvd.Tests.Health;

/// <summary>
/// M8: whether the cluster can spare the first node. A node is a voter (v), a witness (w), a learner (l), a learner that would
/// become a witness (x) or an observer (o). It may be dead (-), allowed to go (m), or asked to vote (!).
/// </summary>
public sealed class QuorumBudgetTests
{
    [Theory]
    [InlineData("v v v", "Spared")]
    [InlineData("v v w", "Spared")]
    [InlineData("v v v l", "AfterHandover")]
    [InlineData("v v v x", "AfterHandover")]
    [InlineData("v v v l-", "Spared")]
    [InlineData("v v- v", "Needed")]
    [InlineData("v vm v", "Needed")]
    [InlineData("v vm v l", "AfterHandover")]
    [InlineData("v vm v o", "AfterHandover")]
    [InlineData("v vm v lm", "Needed")]
    [InlineData("v vm v v v", "Spared")]
    [InlineData("v vm v- v v", "Needed")]
    [InlineData("v v!", "Needed")]
    [InlineData("lm vm v- v", "Spared")]
    [InlineData("l v v v", "AfterHandover")]
    [InlineData("o v", "Spared")]
    public void A_node_may_be_switched_off_if_a_majority_stays(string nodes, string expected) =>
        Assert.Equal(expected, $"{Evaluate(nodes, Departure.SwitchOff).Outcome}");

    [Theory]
    [InlineData("v v v", "Spared")]
    [InlineData("v v- v", "Spared")]
    [InlineData("v- v v", "Spared")]
    [InlineData("v v- w", "Needed")]
    [InlineData("v v!- v!", "Needed")]
    [InlineData("v vm vm", "Needed")]
    [InlineData("v l", "AfterHandover")]
    [InlineData("v x", "Needed")]
    [InlineData("v", "Needed")]
    public void A_node_may_be_removed_if_a_majority_of_the_remaining_voters_stays(string nodes, string expected) =>
        Assert.Equal(expected, $"{Evaluate(nodes, Departure.Removal).Outcome}");

    [Theory]
    [InlineData("v v v l", "AfterHandover")]
    [InlineData("v v v l-", "Needed")]
    [InlineData("v v v", "Needed")]
    public void A_voter_loses_its_duty_only_if_another_node_takes_its_vote(string nodes, string expected) =>
        Assert.Equal(expected, $"{Evaluate(nodes, Departure.DutyChange).Outcome}");

    [Theory]
    [InlineData("v")]
    [InlineData("v l")]
    public void The_only_voter_may_be_switched_off_with_a_warning(string nodes) =>
        Assert.Equal(QuorumVerdict.OnlyVoter("n1"), Evaluate(nodes, Departure.SwitchOff));

    [Theory]
    [InlineData("v vm v", "'pryvd node restore n2'")]
    [InlineData("v v v-", "Start n3 again")]
    [InlineData("v v!", "Add a node")]
    public void A_refusal_names_the_way_out(string nodes, string advice) =>
        Assert.Contains(advice, Evaluate(nodes, Departure.SwitchOff).Message, StringComparison.Ordinal);

    [Fact]
    public void A_caller_that_cannot_wait_does_not_count_on_learners() =>
        Assert.Equal(QuorumOutcome.Needed, Evaluate("v vm v l", Departure.SwitchOff, mayHandOver: false).Outcome);

    private static QuorumVerdict Evaluate(string text, Departure departure, bool mayHandOver = true)
    {
        var (members, nodes) = (new List<Member>(), new List<QuorumNode>());
        foreach (var (index, word) in text.Split(' ').Index())
        {
            var (name, id) = ($"n{index + 1}", word[0] == 'o' ? MemberId.None : new MemberId((ulong)index + 1));
            var role = word switch
            {
                ['w' or 'x', ..] => NodeRole.Witness,
                [_, '!', ..] => NodeRole.Voter,
                _ => NodeRole.Auto,
            };
            var votes = word[0] switch
            {
                'v' => MemberRole.Voter,
                'w' => MemberRole.Witness,
                _ => MemberRole.Learner,
            };
            var mayGo = word.EndsWith('m');
            nodes.Add(new QuorumNode(name, id, !word.EndsWith('-'), mayGo, role));
            members.AddRange(
                id.IsNone
                    ? []
                    : [new Member(id, name, name, votes, mayGo ? WantedRole.Observer : Enum.Parse<WantedRole>($"{role}"))]
            );
        }

        return new QuorumBudget(new Configuration(members, []), nodes).Evaluate("n1", departure, mayHandOver);
    }
}
