using Pryv.Consensus;
using Pryv.Consensus.Membership;
using Pryvd.Model;

namespace Pryvd.Health;

/// <summary>A node as input for <see cref="QuorumBudget"/>.</summary>
/// <param name="Member">None for an observer.</param>
/// <param name="MayGo">An operator has said that the machine may be switched off.</param>
/// <param name="Role">The role that the node may have. <see cref="NodeRole.Observer"/> if it must not get a vote.</param>
internal sealed record QuorumNode(string Name, MemberId Member, bool IsAlive, bool MayGo, NodeRole Role)
{
    /// <summary>Whether the quorum can rely on the node.</summary>
    public bool Stays => IsAlive && !MayGo;

    public static QuorumNode From(Node node, bool isAlive)
    {
        // The leader adds an observer to the members only while the observer is ready.
        var mayVote = node.Has(Duty.Manager) && (!node.Member.IsNone || node.State == NodeState.Ready);
        var mayGo = DesiredState(node) is NodeState.Maintenance or NodeState.Decommissioning;
        return new QuorumNode(node.Name, node.Member, isAlive, mayGo, mayVote ? node.Role : NodeRole.Observer);
    }

    /// <summary>
    /// Returns the role that the node's member should have. The only voter keeps its vote during maintenance, so that the cluster
    /// depends on the same machine afterwards.
    /// </summary>
    public static WantedRole WantedRoleOf(Node node, Member member, Configuration configuration)
    {
        var isOnlyVoter = configuration.Voters.All(voter => voter.Id == member.Id);
        var givesUpVote = DesiredState(node) switch
        {
            NodeState.Maintenance => !isOnlyVoter,
            NodeState.Decommissioning => true,
            _ => false,
        };
        if (givesUpVote || !node.Has(Duty.Manager))
        {
            return WantedRole.Observer;
        }

        return member.Wanted == WantedRole.Observer ? Enum.Parse<WantedRole>(node.Role.Word(), ignoreCase: true) : member.Wanted;
    }

    private static NodeState DesiredState(Node node) => node.PreviousState ?? node.State;
}
