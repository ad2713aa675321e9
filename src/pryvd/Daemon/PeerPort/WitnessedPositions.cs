using Pryv.Internal.V1;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.PeerPort;

/// <summary>Remembers the positions that other nodes have reported for their mirrored standbys.</summary>
internal sealed class WitnessedPositions
{
    private readonly Dictionary<(NodeId Node, InstanceId Instance), StandbyPosition> _known = [];

    /// <returns>For an empty request, all positions of the node.</returns>
    public StandbyPositions Exchange(ClusterState state, NodeId node, StandbyPositions request)
    {
        lock (_known)
        {
            foreach (var position in request.Positions)
            {
                if (InstanceId.TryParse(position.Instance, out var instance))
                {
                    _known[(node, instance)] = position;
                }
            }

            var ended = _known.Keys.Where(key => state.Running.Assignments.Find(key.Instance)?.Standby != key.Node);
            ended.ToList().ForEach(key => _known.Remove(key));
            var asked = _known.Where(item => item.Key.Node == node && request.Positions.Count == 0);
            return new StandbyPositions { Positions = { asked.Select(item => item.Value) } };
        }
    }
}
