using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Leader;

/// <summary>
/// Instance statuses that nodes have reported and that are not yet recorded. Only each node's latest report is kept. Nodes are
/// served in arrival order, so a flood of reports cannot starve any node.
/// </summary>
internal sealed class StatusNews
{
    private readonly Dictionary<NodeId, IReadOnlyList<StatusRecord>> _byNode = [];
    private readonly Queue<NodeId> _turns = [];
    private readonly HashSet<NodeId> _inTurn = [];

    public void Put(NodeId node, IReadOnlyList<StatusRecord> news)
    {
        if (news.Count == 0)
        {
            _byNode.Remove(node);
            return;
        }

        _byNode[node] = news;
        if (_inTurn.Add(node))
        {
            _turns.Enqueue(node);
        }
    }

    /// <summary>
    /// Takes the statuses of as many nodes as fit within the limit, or returns null if there are none. If a single node exceeds
    /// the limit, the rest arrives with its next report.
    /// </summary>
    public RecordStatuses? Take(int most)
    {
        var command = new RecordStatuses();
        var left = most;
        while (_turns.TryPeek(out var node))
        {
            var news = _byNode.GetValueOrDefault(node, []);
            if (news.Count > left && left < most)
            {
                break;
            }

            _turns.Dequeue();
            _inTurn.Remove(node);
            if (_byNode.Remove(node))
            {
                command.Nodes.Add(new NodeStatuses { NodeId = node.Value, Statuses = { news.Take(left) } });
                left -= Math.Min(news.Count, left);
            }
        }

        return command.Nodes.Count == 0 ? null : command;
    }

    public void Clear()
    {
        _byNode.Clear();
        _turns.Clear();
        _inTurn.Clear();
    }
}
