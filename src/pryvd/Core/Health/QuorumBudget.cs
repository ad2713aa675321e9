using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>
/// Says whether the cluster can spare a node. It counts only the voters that are alive and that no operator has allowed to go.
/// Every command that takes a voter away asks here.
/// </summary>
internal sealed record QuorumBudget(Configuration Configuration, IReadOnlyList<QuorumNode> Nodes)
{
    /// <summary>After this time, a command stops waiting for a handover and decides with the voters as they are.</summary>
    public static readonly TimeSpan HandoverTimeout = TimeSpan.FromSeconds(45);

    public static QuorumBudget Create(ClusterState state, Configuration configuration, Func<Node, bool> isAlive) =>
        new(configuration, [.. state.Nodes.Active.Select(node => QuorumNode.From(node, isAlive(node)))]);

    /// <summary>The nodes that the leader can make voters.</summary>
    private IEnumerable<QuorumNode> Successors
    {
        get
        {
            var hasLeader = Configuration.Voters.Any(voter =>
                voter.Role == MemberRole.Voter && Find(voter) is { MayGo: false, Role: not NodeRole.Observer }
            );
            return Nodes.Where(node =>
                node is { Stays: true, Role: not NodeRole.Observer }
                && !Configuration.IsVoter(node.Member)
                && (hasLeader || node.Role != NodeRole.Witness)
            );
        }
    }

    /// <param name="name">The name of the node.</param>
    /// <param name="mayHandOver">Whether the caller can wait until other nodes have become voters.</param>
    public QuorumVerdict Evaluate(string name, Departure departure, bool mayHandOver)
    {
        if (Nodes.FirstOrDefault(node => node.Name == name) is not { } before)
        {
            return QuorumVerdict.Spared;
        }

        var after = before with { MayGo = before.MayGo || departure != Departure.DutyChange, Role = NodeRole.Observer };
        var budget = this with { Nodes = [.. Nodes.Select(node => node.Name == name ? after : node)] };
        return budget.Evaluate(after, departure, mayHandOver);
    }

    private QuorumVerdict Evaluate(QuorumNode node, Departure departure, bool mayHandOver)
    {
        var handover = QuorumVerdict.Handover(node.Name);
        var member = Configuration.Find(node.Member);
        if (member is null || !Configuration.IsVoter(member.Id))
        {
            // The leader could still make a learner a voter until the configuration forbids it.
            return mayHandOver && member is { Wanted: not WantedRole.Observer } ? handover : QuorumVerdict.Spared;
        }

        if (Configuration.IsJoint && mayHandOver)
        {
            return handover;
        }

        var voters = Configuration.Voters.Count();
        if (departure == Departure.SwitchOff && voters == 1 && !Configuration.IsJoint)
        {
            return QuorumVerdict.OnlyVoter(node.Name);
        }

        var successors = mayHandOver ? Successors.Count() : 0;
        var staying = Configuration.Voters.Count(Stays);
        var isSpared = departure switch
        {
            Departure.DutyChange => successors > 0,
            Departure.Removal when HasMajority(WithoutMember(member)) => true,
            Departure.SwitchOff when HasMajority(Configuration) => true,
            _ => successors > 0 && staying + successors > voters / 2,
        };
        if (!isSpared)
        {
            return new QuorumVerdict(QuorumOutcome.Needed, Explain(node, departure));
        }

        return successors > 0 ? handover : QuorumVerdict.Spared;
    }

    private QuorumNode? Find(Member member) => Nodes.FirstOrDefault(node => node.Member == member.Id);

    private bool Stays(Member member) => Find(member) is { Stays: true };

    /// <summary>While the voters change, both the old and the new ones need a majority.</summary>
    private bool HasMajority(Configuration? configuration)
    {
        bool IsMajority(IReadOnlyList<Member> voters) => voters.Count(Stays) > voters.Count / 2;

        return configuration is not null
            && IsMajority([.. configuration.Voters])
            && (!configuration.IsJoint || IsMajority([.. configuration.Outgoing.Values]));
    }

    /// <summary>
    /// Returns the configuration after a removal, or null if that is impossible. The removal may demote another voter. If several
    /// qualify equally, this assumes the worst choice, which is one that stays.
    /// </summary>
    private Configuration? WithoutMember(Member leaving)
    {
        MemberView ViewOf(MemberId id) =>
            Find(Configuration.Find(id)!) switch
            {
                null or { IsAlive: false } => new MemberView(0, SilentTicks: 2),
                { MayGo: false } => new MemberView(0, SilentTicks: 1),
                _ => new MemberView(0, SilentTicks: 0),
            };

        var removal = Autopilot.Remove(Configuration, leaving.Id, MemberId.None, ViewOf, new AutopilotPolicy { Prepared = [] });
        return Configuration.Change(removal.Changes, out _)?.Leave();
    }

    private string Explain(QuorumNode node, Departure departure)
    {
        if (departure == Departure.DutyChange)
        {
            return $"{node.Name} is a voter, and no other manager can take its vote. Make another node a manager first: "
                + "'pryvd node tag NAME duty.manager=yes'.";
        }

        var voters = Configuration.Voters.ToList();
        var missing = voters
            .Where(voter => voter.Id != node.Member && !Stays(voter))
            .Select(voter => (voter, Node: Find(voter)))
            .ToList();
        var causes = missing.Select(item =>
            item.Node switch
            {
                null => $"member {item.voter.Id} has lost its log",
                { MayGo: true } => $"{item.Node.Name} may be switched off",
                _ => $"{item.Node.Name} does not answer",
            }
        );
        var remedies = missing
            .Select(item => item.Node)
            .OfType<QuorumNode>()
            .Take(1)
            .Select(other =>
                other.MayGo
                    ? $"Return {other.Name} to service with 'pryvd node restore {other.Name}'"
                    : $"Start {other.Name} again"
            )
            .Select(remedy => $"{remedy}, or add a node first.")
            .DefaultIfEmpty("Add a node or a witness first.");
        var cause =
            missing.Count == 0
                ? "no other node can take its vote"
                : $"{string.Join(", ", causes)}, and no other node can take a vote";
        return $"The cluster would lose its quorum without {node.Name}, which is one of {voters.Count} voters: {cause}. {remedies.First()}";
    }
}
