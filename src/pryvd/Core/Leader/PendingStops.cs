using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Leader;

/// <summary>
/// The instances that the leader's proposals stop, until the state shows them. Without it, the planner and a job could both
/// spend the same budget.
/// </summary>
internal sealed class PendingStops
{
    private readonly Dictionary<long, (List<InstanceId> Instances, LogIndex? Index)> _proposals = [];

    public IReadOnlyCollection<InstanceId> All { get; private set; } = [];

    public void Add(long proposal, IEnumerable<InstanceId> instances)
    {
        if (instances.ToList() is { Count: > 0 } stopped)
        {
            _proposals[proposal] = (stopped, null);
            All = [.. All, .. stopped];
        }
    }

    /// <param name="index">The index of the proposal's entry, or zero if it has none.</param>
    public void OnAnswered(long proposal, LogIndex index)
    {
        if (_proposals.TryGetValue(proposal, out var known))
        {
            _proposals[proposal] = (known.Instances, index);
        }
    }

    /// <returns>Whether a proposal was forgotten.</returns>
    public bool Forget(LogIndex applied)
    {
        var count = _proposals.Count;
        foreach (var (proposal, (_, index)) in _proposals)
        {
            if (index is { } entry && entry <= applied)
            {
                _proposals.Remove(proposal);
            }
        }

        if (_proposals.Count == count)
        {
            return false;
        }

        All = [.. _proposals.Values.SelectMany(known => known.Instances)];
        return true;
    }
}
