using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Model.Components;

namespace Simulation.Components;

/// <summary>
/// Simulates the data of replicas. Each primary writes continuously, its followers copy the writes with random delays, and a
/// write is acknowledged once one follower has it. Any primary must have all previously acknowledged writes (H3).
/// </summary>
internal sealed class SimReplication(ComponentRun run)
{
    private const int WriteIntervalMs = 20;
    private const int PositionIntervalMs = 500;

    private readonly Dictionary<(int Node, InstanceId Instance), (ImmutableList<long> Writes, bool IsOfPrimary)> _data = [];
    private readonly Dictionary<InstanceId, ImmutableList<long>> _acknowledged = [];

    /// <summary>The number of writes made so far.</summary>
    public long Last { get; private set; }

    /// <summary>Simulates an operator who accepts the loss of writes that the next primary lacks.</summary>
    public void AcceptLoss(InstanceId instance) => _acknowledged.Remove(instance.First);

    public void Tick()
    {
        if (run.Scheduler.Now % WriteIntervalMs != 0)
        {
            return;
        }

        foreach (var node in run.Nodes.Where(node => !node.IsFrozen))
        {
            node.Primaries.ToList().ForEach(instance => Write(node, instance));
            if (node.IsUp && run.Scheduler.Now % PositionIntervalMs == 0)
            {
                ReportPositions(node);
            }
        }
    }

    private void Write(SimNode node, InstanceId instance)
    {
        var (writes, known) = (DataOf(node, instance).Writes, _acknowledged.GetValueOrDefault(instance.First, []));
        SimulationException.Require(
            writes.Count >= known.Count && (known.IsEmpty || writes[known.Count - 1] == known[^1]),
            $"{instance} takes writes on n{node.Number} with {writes.Count} writes, and {known.Count} others were acknowledged"
        );
        writes = writes.Add(++Last);
        _data[(node.Number, instance)] = (writes, true);
        foreach (var (other, copy) in Followers(node, instance).Where(_ => run.Next(3) > 0))
        {
            _data[(other.Number, copy)] = (writes, false);
            _acknowledged[instance.First] = writes;
        }
    }

    private IEnumerable<(SimNode Node, InstanceId Instance)> Followers(SimNode node, InstanceId primary) =>
        run
            .Nodes.Where(other =>
                other != node
                && !other.IsFrozen
                && run.State.At(other.Applied).Running.Assignments.PrimaryOf(primary)?.Instance == primary
            )
            .SelectMany(other =>
                other
                    .Alive.Select(alive => alive.Instance)
                    .Where(copy => copy.First == primary.First && !other.Primaries.Contains(copy))
                    .Select(copy => (other, copy))
            )
            .ToList();

    /// <summary>
    /// A previous primary may have writes that no other replica has, so it cannot take over until it has followed again.
    /// </summary>
    private void ReportPositions(SimNode node)
    {
        foreach (
            var copy in run
                .State.At(node.Applied)
                .Running.Assignments.On(node.Id)
                .Where(copy => copy.Role != InstanceRole.Alone)
                .ToList()
        )
        {
            var (writes, isOfPrimary) = DataOf(node, copy.Instance);
            var hasPosition =
                copy.Role == InstanceRole.Primary || (!isOfPrimary && node.Alive.Any(alive => alive.Instance == copy.Instance));
            node.ToAgent(
                new AgentEvent.PositionRead(
                    copy.Instance,
                    new ReplicaPosition(copy.Generation, node.Applied.Value, hasPosition ? writes.Count : null),
                    copy.Role == InstanceRole.Follower
                )
            );
        }
    }

    private (ImmutableList<long> Writes, bool IsOfPrimary) DataOf(SimNode node, InstanceId instance) =>
        _data.GetValueOrDefault((node.Number, instance), ([], false));
}
