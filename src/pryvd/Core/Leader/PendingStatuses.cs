using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>
/// Instance statuses that nodes have reported and that are not yet recorded. Only each node's latest report is kept. Nodes are
/// served in arrival order, so a flood of reports cannot starve any node.
/// </summary>
internal sealed class PendingStatuses
{
    private readonly Dictionary<NodeId, IReadOnlyList<StatusRecord>> _byNode = [];
    private readonly Queue<NodeId> _queue = [];
    private readonly HashSet<NodeId> _queued = [];

    public void Put(NodeId node, IReadOnlyList<StatusRecord> statuses)
    {
        if (statuses.Count == 0)
        {
            _byNode.Remove(node);
            return;
        }

        _byNode[node] = statuses;
        if (_queued.Add(node))
        {
            _queue.Enqueue(node);
        }
    }

    /// <summary>
    /// Dequeues up to the given number of instance statuses, one node at a time. Returns null if the queue is empty. If a single
    /// node has more statuses than the limit, it sends the rest again in its next report.
    /// </summary>
    public RecordStatuses? Take(int max)
    {
        var command = new RecordStatuses();
        var remaining = max;
        while (_queue.TryPeek(out var node))
        {
            var statuses = _byNode.GetValueOrDefault(node, []);
            if (statuses.Count > remaining && remaining < max)
            {
                break;
            }

            _queue.Dequeue();
            _queued.Remove(node);
            if (_byNode.Remove(node))
            {
                command.Nodes.Add(new NodeStatuses { NodeId = node.Value, Statuses = { statuses.Take(remaining) } });
                remaining -= Math.Min(statuses.Count, remaining);
            }
        }

        return command.Nodes.Count == 0 ? null : command;
    }

    public void Clear()
    {
        _byNode.Clear();
        _queue.Clear();
        _queued.Clear();
    }
}
