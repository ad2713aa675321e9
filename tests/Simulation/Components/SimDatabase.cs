using System.Collections.Immutable;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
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
    private const int FollowerWaitMs = 10_000;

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

    /// <summary>Takes an image of the primary's data, and returns the action that resets its disk to that image.</summary>
    public Action SavePrimaryDisk()
    {
        var replica = _replicas[Primary!.Value];
        var image = (replica.Commits, replica.Term, replica.Boot);
        return () => (replica.Commits, replica.Term, replica.Boot) = image;
    }

    /// <summary>Simulates an operator who accepts the loss of the commits that the next primary lacks.</summary>
    public void AcceptLoss() => _acknowledged = [];

    /// <summary>Whether the process is a primary that fails its check, because it has not compared its log with its followers' yet.</summary>
    public bool IsPreparing(SimNode node, DriverInstance process) =>
        process.Instance.Component == component
        && node.Alive.Any(alive => (alive.Instance, alive.Run) == (process.Instance, process.Run))
        && ReplicaOf(node, process).PreparingSince is not null;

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
            select (Node: node, process.Instance, Replica: ReplicaOf(node, process))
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

    private Replica ReplicaOf(SimNode node, DriverInstance process)
    {
        var instance = process.Instance.Parent;
        var replica = _replicas.GetValueOrDefault(instance) ?? (_replicas[instance] = new Replica());
        if (replica.Process != process.Run)
        {
            (replica.Process, replica.Quorum, replica.Follows) = (process.Run, null, null);
            replica.PreparingSince =
                replica.Term is not null && node.Primaries.Contains(process.Instance) ? run.Scheduler.Now : null;
        }

        return replica;
    }

    /// <summary>Follows the function require_all_commits.</summary>
    private void RequireAllCommits(SimNode node, InstanceId process, Assignment primary, Replica replica)
    {
        var holders = CommitQuorum.RemainingHoldersOf(node.State, primary);
        var hasRebooted = replica.Boot != node.PowerCuts;
        var asked = hasRebooted ? CommitQuorum.FollowersOf(node.State.Running, primary) : holders;
        var answered = asked.FindAll(copy =>
            _replicas.ContainsKey(copy.Instance)
            && run.Nodes.Any(other =>
                !other.IsFrozen && run.Reaches(node, other) && other.Alive.Any(alive => alive.Instance.Parent == copy.Instance)
            )
        );
        var isBehind = answered
            .Select(copy => _replicas[copy.Instance])
            .Any(follower => follower.Term == primary.Quorum.Term && follower.Commits.Count > replica.Commits.Count);
        var mayStartWithoutAll = !hasRebooted || holders.Count == 0 || holders.Exists(answered.Contains);
        if (isBehind)
        {
            node.Crash(process, replica.Process);
        }
        else if (
            answered.Count == asked.Count
            || (mayStartWithoutAll && run.Scheduler.Now - replica.PreparingSince >= FollowerWaitMs)
        )
        {
            replica.PreparingSince = null;
        }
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
        if (replica.PreparingSince is not null)
        {
            node.ToAgent(
                new AgentEvent.PositionRead(process, new ReplicaPosition(own.Generation, node.Applied.Value, null), false)
            );
            if (isPrimary)
            {
                RequireAllCommits(node, process, primary, replica);
            }

            return;
        }

        replica.Boot = isPrimary ? node.PowerCuts : replica.Boot;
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

        /// <summary>The boot of its machine in which the replica was last the primary.</summary>
        public int? Boot { get; set; }

        /// <summary>When a primary began to ask its followers for their positions. Null once it may start.</summary>
        public long? PreparingSince { get; set; }

        /// <summary>The rule under which a primary acknowledges commits. Null until its first hook.</summary>
        public CommitQuorum? Quorum { get; set; }

        public InstanceId? Follows { get; set; }
    }
}
