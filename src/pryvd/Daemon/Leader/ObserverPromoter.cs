using Grpc.Core;
using Microsoft.Extensions.Logging;
using Pryv.Consensus.Membership;
using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Promotes observers (nodes outside the Raft group) to Raft members, one at a time, while there are fewer responsive members
/// than configured.
/// </summary>
internal sealed class ObserverPromoter(MemberSession session, CurrentLeaderLoop leaderLoop)
{
    /// <summary>
    /// A member counts as unresponsive after this many Raft ticks without contact. The automatic replacement of dead voters uses
    /// the same limit.
    /// </summary>
    private const int DeadTicks = 1000;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Cooldown = TimeSpan.FromSeconds(15);

    private long _requestedAt;

    public async Task RunAsync(ClusterState state)
    {
        var clock = session.Clock;
        if (_requestedAt != 0 && clock.GetElapsedTime(_requestedAt) < Cooldown)
        {
            return;
        }

        if (Choose(state) is { } node)
        {
            _requestedAt = clock.GetTimestamp();
            await RequestPromotionAsync(node);
        }
    }

    /// <summary>
    /// Chooses the observer node to promote to a Raft member. It is taken from the datacenter with the fewest members, so that
    /// the voters can be spread over the datacenters. Ties are broken by node id.
    /// </summary>
    private Node? Choose(ClusterState state)
    {
        var members = session.Configuration.Members.Values.ToList();
        var interrupted = state.Nodes.Active.FirstOrDefault(n =>
            members.Any(m => m.Id == n.Member && !IsResponsive(m.Id)) && IsEligible(n)
        );
        if (
            interrupted is not null
            || members.Count(m => m.Wanted != WantedRole.Observer && IsResponsive(m.Id)) >= state.Settings.Members
            || members.Count >= Configuration.MaxMembers
        )
        {
            // No new Raft member is needed or allowed, so only finish an interrupted promotion. Such a node is in the Raft
            // configuration but does not run as a member yet.
            return interrupted;
        }

        var inZone = members
            .GroupBy(m => state.Nodes.Find(new NodeId(m.Node))?.Datacenter ?? "")
            .ToDictionary(g => g.Key, g => g.Count(), StringComparer.Ordinal);
        return state
            .Nodes.Active.Where(n => n.Member.IsNone && n.State == NodeState.Ready && IsEligible(n))
            .OrderBy(n => inZone.GetValueOrDefault(n.Datacenter))
            .ThenBy(n => n.Id.Value, StringComparer.Ordinal)
            .FirstOrDefault();
    }

    private bool IsEligible(Node node) =>
        node.Role != NodeRole.Observer && node.Has(Duty.Manager) && leaderLoop.HasCaughtUp(node.Id);

    private bool IsResponsive(Pryv.Consensus.MemberId member) =>
        member == session.LogIdentity.Member
        || session.Runner.Status.Members.FirstOrDefault(m => m.Id == member) is { SilentTicks: < DeadTicks };

    private async Task RequestPromotionAsync(Node node)
    {
        try
        {
            await session
                .Channels.Client(node.Id.Value, node.Address)
                .BecomeCandidateAsync(new BecomeCandidateRequest(), deadline: DateTime.UtcNow + RequestTimeout)
                .ResponseAsync;
            session.Context.Logger.LogInformation("Observer {Node} was asked to become a Raft member", node.Name);
        }
        catch (RpcException failure)
        {
            session.Context.Logger.LogInformation(
                "Observer {Node} cannot become a Raft member now: {Reason}",
                node.Name,
                failure.Status.Detail
            );
        }
    }
}
