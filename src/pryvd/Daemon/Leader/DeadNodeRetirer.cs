using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Health;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;
using Pryvd.Sessions;

namespace Pryvd.Leader;

/// <summary>
/// Removes nodes from the cluster, one at a time, when they have been dead for longer than the configured time. If a node cannot
/// be removed, the reason is reported once.
/// </summary>
/// <param name="members">Removes the nodes from the cluster.</param>
/// <param name="unresponsiveFor">Returns the time since a node last reported to this leader, or null while failure detection is
/// paused.</param>
internal sealed class DeadNodeRetirer(MemberSession session, Members members, Func<NodeId, TimeSpan?> unresponsiveFor)
{
    private readonly Dictionary<NodeId, string> _reportedObstacles = [];
    private Term _term;

    public async Task RunAsync(ClusterState state)
    {
        if (session.Term != _term)
        {
            _reportedObstacles.Clear();
            _term = session.Term;
        }

        foreach (var node in state.Nodes.Active.Where(node => node.State == NodeState.Dead).ToList())
        {
            var policy = Retirement.PolicyFor(state, node);
            if (!IsDue(state, node, (int)policy.Read(state.Vars)))
            {
                continue;
            }

            var votes = session.Configuration.Voters.Any(member => member.Node == node.Id.Value);
            if (Retirement.Obstacle(state, node, votes) is not { } obstacle)
            {
                await RetireAsync(state, node, policy);
                return;
            }

            if (_reportedObstacles.GetValueOrDefault(node.Id) != obstacle)
            {
                await KeepAsync(node, obstacle, policy);
            }
        }
    }

    /// <summary>
    /// Whether the node has been dead for long enough to be removed from the cluster. The time since the last report is checked
    /// first, to avoid reading the node's history from disk.
    /// </summary>
    private bool IsDue(ClusterState state, Node node, int afterMinutes) =>
        unresponsiveFor(node.Id) is { } unresponsive
        && Retirement.IsDue(afterMinutes, TimeSpan.MaxValue, unresponsive)
        && Retirement.IsDue(afterMinutes, DeadFor(state, node), unresponsive);

    /// <summary>Returns the time since the node was last declared dead. The history lists the newest entry first.</summary>
    private TimeSpan DeadFor(ClusterState state, Node node) =>
        session.Store.Read().NodeHistory(node.Id).FirstOrDefault(step => step.To == NodeState.Dead) is { } death
            ? TimeSpan.FromMilliseconds(session.Time.NowMs - state.PastMs(death.TimeMs))
            : TimeSpan.Zero;

    private async Task RetireAsync(ClusterState state, Node node, SettingRule policy)
    {
        var cause = string.Create(
            CultureInfo.InvariantCulture,
            $"dead for longer than {policy.Key} ({policy.Read(state.Vars)}) allows"
        );
        await members.DismissAsync(node.Id.Value, "decommissioned", cause, Self);
        session.Context.Logger.LogWarning(
            "Node {Node} was retired: {Reason}. The node can join again with a new token",
            node.Name,
            cause
        );
    }

    private async Task KeepAsync(Node node, string obstacle, SettingRule policy)
    {
        var envelope = RequestIds.Envelope("", Self, obstacle);
        envelope.KeepNode = new KeepNode { NodeId = node.Id.Value };
        await LeaderCalls.ProposeAsync(session, envelope);
        session.Context.Logger.LogWarning(
            "Node {Node} has been dead for longer than {Setting} allows, but is not retired: {Reason}",
            node.Name,
            policy.Key,
            obstacle
        );
        _reportedObstacles[node.Id] = obstacle;
    }

    private Model.Actor Self => new(session.NodeName, -1, 0);
}
