using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;

namespace Simulation.Components;

/// <summary>
/// Simulates a project's replicated database as replica.sh runs it. A commit is acknowledged once one of the followers that the
/// cluster has chosen has it, and any primary must have all acknowledged commits.
/// </summary>
internal sealed class SimDatabase(ComponentRun run, string component)
{
    private const int WriteIntervalMs = 20;
    private const int PositionIntervalMs = 500;

    private readonly Dictionary<InstanceId, Replica> _replicas = [];
    private ImmutableList<long> _acknowledged = [];
    private long _lastCommit;

    public int Acknowledged => _acknowledged.Count;

    public int Promotions { get; private set; } = -1;

    /// <summary>The position counts commits in steps of this size. More than 1 hides which follower is ahead.</summary>
    public int PositionStep { get; init; } = 1;

    private InstanceId? Primary { get; set; }

    /// <summary>A primary that is shut down sends all of its log to its followers, so they do not lag then.</summary>
    private bool IsSwitchingOver => run.State.Newest.Jobs.Values.Any(job => job.IsOpen && job.Kind == SwitchoverJob.Kind.Name);

    public void Tick()
    {
        if (run.Scheduler.Now % WriteIntervalMs != 0)
        {
            return;
        }

        var running = (
            from node in run.Nodes
            where !node.IsFrozen
            from process in node.Alive
            where process.Instance.Component == component
            select (Node: node, process.Instance, Replica: ReplicaOf(process.Instance.Parent, process.Run))
        ).ToList();
        foreach (var (node, instance, replica) in running)
        {
            if (node.IsUp && run.Scheduler.Now % PositionIntervalMs == 0)
            {
                RunPositionHook(node, instance, replica);
            }

            if (node.Primaries.Contains(instance) && replica.Quorum is { } quorum)
            {
                var followers = running.Where(other => other.Replica.Follows == instance.Parent && run.Reaches(other.Node, node));
                Write(instance.Parent, replica, quorum, followers.Select(other => (other.Instance.Copy, other.Replica)));
            }
        }
    }

    private Replica ReplicaOf(InstanceId instance, long process)
    {
        var replica = _replicas.GetValueOrDefault(instance) ?? (_replicas[instance] = new Replica());
        if (replica.Process != process)
        {
            (replica.Process, replica.Quorum, replica.Follows) = (process, null, null);
        }

        return replica;
    }

    private void Write(
        InstanceId instance,
        Replica primary,
        CommitQuorum quorum,
        IEnumerable<(int Copy, Replica Replica)> followers
    )
    {
        SimulationException.Require(
            primary.Commits.Count >= _acknowledged.Count
                && (_acknowledged.IsEmpty || primary.Commits[_acknowledged.Count - 1] == _acknowledged[^1]),
            $"{instance} accepts writes with {primary.Commits.Count} commits, and lacks some of the {_acknowledged.Count} acknowledged ones"
        );
        Promotions += Primary == instance ? 0 : 1;
        Primary = instance;
        (primary.Commits, primary.Term) = (primary.Commits.Add(++_lastCommit), quorum.Term);
        var isAcknowledged = quorum.Awaited == 0;
        foreach (var (copy, follower) in followers.Where(_ => IsSwitchingOver || run.Next(3) > 0))
        {
            (follower.Commits, follower.Term) = (primary.Commits, quorum.Term);
            isAcknowledged |= CommitQuorum.NumbersIn(quorum.Awaited).Contains(copy);
        }

        _acknowledged = isAcknowledged ? primary.Commits : _acknowledged;
    }

    /// <summary>The hook first applies the decisions that its node knows, and then prints the position.</summary>
    private void RunPositionHook(SimNode node, InstanceId process, Replica replica)
    {
        var assignments = node.State.Running.Assignments;
        if (
            assignments.Find(process.Parent) is not { } own
            || own.Node != node.Id
            || assignments.PrimaryOf(own.Instance) is not { } primary
        )
        {
            return;
        }

        var isPrimary = primary == own;
        var isPrimaryDead = node.State.Nodes.Find(primary.Node)!.State == NodeState.Dead;
        replica.Quorum = isPrimary && node.Primaries.Contains(process) ? primary.Quorum : null;
        replica.Follows = isPrimary || isPrimaryDead ? null : primary.Instance;

        // Positions of different timelines cannot be compared.
        var hasPosition = isPrimary ? replica.Quorum is not null : replica.Term == primary.Quorum.Term;
        var position = new ReplicaPosition(
            own.Generation,
            node.Applied.Value,
            hasPosition ? replica.Commits.Count / PositionStep : null
        );
        node.ToAgent(new AgentEvent.PositionRead(process, position, IsAwaited: !isPrimary));
    }

    private sealed class Replica
    {
        public ImmutableList<long> Commits { get; set; } = [];

        /// <summary>The term of the primary that wrote the last commit.</summary>
        public long? Term { get; set; }

        public long Process { get; set; }

        /// <summary>The rule under which a primary acknowledges commits. Null until its first hook.</summary>
        public CommitQuorum? Quorum { get; set; }

        public InstanceId? Follows { get; set; }
    }
}
