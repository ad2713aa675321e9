using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Planning;

namespace Pryvd.Leader;

/// <summary>
/// Chooses the half-dead node whose reports the leader refuses. Its leases then expire, and its instances fail over as they would
/// from a dead machine. The node returns as soon as they have left. See DESIGN.md.
/// </summary>
internal sealed class Evacuation
{
    private const int MaxAttemptsPerPeriod = 3;
    private static readonly TimeSpan Period = TimeSpan.FromHours(1);

    /// <summary>The time for the failovers, beyond their own delay.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMinutes(5);

    private readonly List<(NodeId Node, TimeSpan At)> _attempts = [];
    private readonly Dictionary<NodeId, TimeSpan> _retryAt = [];
    private (object? Table, List<Node> Nodes) _faulty = (null, []);
    private TimeSpan _deadline;

    /// <summary>The one node that is being evacuated, or null.</summary>
    public NodeId? Node { get; private set; }

    public void Update(ClusterState state, TimeSpan now)
    {
        if (FailoverJob.FindForcedNode(state) is { } forced)
        {
            (Node, _deadline) = (forced, now + Timeout);
            return;
        }

        if (!ReferenceEquals(_faulty.Table, state.Nodes))
        {
            _faulty = (state.Nodes, [.. state.Nodes.Active.Where(node => MachineFaults.Find(node) is not null)]);
        }

        if (_faulty.Nodes.Find(node => node.Id == Node) is { } current && Movable(state, current).Any())
        {
            if (now < _deadline)
            {
                return;
            }

            _retryAt[current.Id] = now + RetryDelay;
        }

        _attempts.RemoveAll(attempt => now - attempt.At > Period);
        var next = _faulty.Nodes.Find(node => IsAllowed(node.Id, now) && IsNeeded(state, node));
        Node = next?.Id;
        if (next is not null)
        {
            _attempts.Add((next.Id, now));
            _deadline = now + MaxDuration(state) + Movable(state, next).Max(assignment => DelayOf(state, assignment));
        }
    }

    private static TimeSpan MaxDuration(ClusterState state) => Timeout + TimeSpan.FromMilliseconds(state.Settings.DeadTimeoutMs);

    /// <summary>While the node's data can be read, no instance on it may lose a write to the evacuation.</summary>
    private static bool IsNeeded(ClusterState state, Node node)
    {
        var fault = MachineFaults.Find(node)!.Subject;
        var losesWrites = state
            .Running.Assignments.On(node.Id)
            .Any(assignment =>
                assignment.IsLeased && !IsLossless(assignment) && DelayOf(state, assignment) <= MaxDuration(state)
            );
        return !node.IsUnresponsive
            && (fault == MachineFaults.Disk || !losesWrites)
            && Movable(state, node).Any(assignment => fault != MachineFaults.Engine || !state.Running.IsServing(assignment));
    }

    /// <summary>Returns the instances that the fault affects, and that a healthy node can take over.</summary>
    private static IEnumerable<Assignment> Movable(ClusterState state, Node node) =>
        from assignment in state.Running.Assignments.On(node.Id)
        let fault = MachineFaults.Find(node)!.Subject
        where assignment.IsLeased && (assignment.Wanted || IsLeaving(state, assignment))
        where assignment.Spec.Schedule is null && !RunOnce.IsDone(assignment, state.Running.StatusOf(assignment))
        where
            fault == MachineFaults.Engine
                ? assignment.Spec.ProcessSpecs.Any(process => process.Image is not null)
                : assignment.Spec.KeepsData
        where fault == MachineFaults.Disk || (IsLossless(assignment) && DelayOf(state, assignment) == TimeSpan.Zero)
        where HasHealthySuccessor(state, assignment)
        select assignment;

    /// <summary>An instance that was stopped for a takeover may be unable to exit.</summary>
    private static bool IsLeaving(ClusterState state, Assignment assignment) =>
        state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false };

    private static bool IsLossless(Assignment assignment) =>
        !assignment.Spec.KeepsData || assignment.Spec.IsSynchronous || assignment.History.Sync.HasAllWrites;

    private static TimeSpan DelayOf(ClusterState state, Assignment assignment)
    {
        if (assignment.Spec.Home != HomePolicy.Standby)
        {
            return TimeSpan.Zero;
        }

        return assignment.History.Sync is { IsMirrored: true, HasAllWrites: false }
            ? Standbys.FailoverDelay(state, assignment)
            : Standbys.ShortestFailoverDelay(state, assignment);
    }

    private static bool HasHealthySuccessor(ClusterState state, Assignment assignment)
    {
        if (assignment.Role == InstanceRole.Primary)
        {
            return CommitQuorum
                .FollowersOf(state.Running, assignment)
                .Exists(follower =>
                    follower.InSync && Succession.IsAvailable(state, follower) && IsHealthy(state.Nodes.Find(follower.Node))
                );
        }

        if (!assignment.Spec.KeepsData)
        {
            return assignment.Spec.MayRunElsewhere
                && state.Nodes.Active.Any(node => IsHealthy(node) && node.Has(Duty.Worker) && !node.Cordoned);
        }

        var standby = assignment.Standby is { } id ? state.Nodes.Find(id) : null;
        return IsHealthy(standby)
            && Standbys.TakesOver(state, assignment)
            && !StandbyLoss.NeedsDecision(state, assignment)
            && !standby!.Warnings.Any(warning =>
                warning.Kind is NodeWarningKind.StandbyNotReady or NodeWarningKind.StandbyMissing
                && warning.Subject == $"{assignment.Instance}"
            );
    }

    private static bool IsHealthy(Node? node) =>
        node is { IsUnresponsive: false, IsRemoved: false }
        && node.Condition?.Kind != NodeConditionKind.DiskFull
        && MachineFaults.Find(node) is null;

    private bool IsAllowed(NodeId node, TimeSpan now) =>
        now >= _retryAt.GetValueOrDefault(node) && _attempts.Count(attempt => attempt.Node == node) < MaxAttemptsPerPeriod;
}
