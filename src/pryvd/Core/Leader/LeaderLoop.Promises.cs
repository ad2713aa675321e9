using System.Collections.Immutable;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>Maintains the groups of guards that extend leases while no leader answers.</summary>
public sealed partial class LeaderLoop
{
    /// <summary>When the last promise for a node expired, if this leader has removed its group.</summary>
    private readonly Dictionary<NodeId, TimeSpan> _promisesEndedAt = [];
    private IReadOnlyList<MemberId> _voters = [];
    private long? _promiseProposal;
    private bool _arePromiseGroupsDue;

    /// <summary>Whether a group waits for its promisers. A failover may wait for that, so each step then checks the groups.</summary>
    private bool _hasEndedPromiseGroup;

    private void ResetPromiseGroups()
    {
        (_voters, _promiseProposal, _arePromiseGroupsDue) = ([], null, true);
        _promisesEndedAt.Clear();
    }

    private void MaintainPromiseGroups()
    {
        if (!_arePromiseGroupsDue || _promiseProposal is not null)
        {
            return;
        }

        var groups = _state.Running.PromiseGroups;
        (_arePromiseGroupsDue, _hasEndedPromiseGroup) = (false, groups.Values.Any(group => !group.IsOpen));
        var voters = _voters.Select(_state.Nodes.FindMember).OfType<Node>().Select(node => node.Id).ToImmutableHashSet();
        var planner = new PromiseGroupPlanner(Input!, voters.Count == _voters.Count ? voters : [], _epoch);
        if (planner.Plan() is not { } command)
        {
            return;
        }

        foreach (var holder in command.Removed.Keys.Select(node => new NodeId(node)))
        {
            var expiry = planner.FindLastExpiry(groups[holder])!.Value;
            _promisesEndedAt[holder] = expiry > TimeSpan.Zero ? expiry : TimeSpan.Zero;
        }

        _promiseProposal = Propose("guards extend the leases of reachable nodes", envelope =>
            envelope.ChangePromiseGroups = command
        );
    }

    private PromiserList? ListPromisers(NodeId holder) =>
        _state.Running.PromiseGroups.GetValueOrDefault(holder) is { IsOpen: true } group && group.Epoch == _epoch.Value
            ? PromiseGroupPlanner.ListPromisers(group, _view)
            : null;
}
