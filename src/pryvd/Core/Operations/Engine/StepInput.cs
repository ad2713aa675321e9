using Pryvd.Health;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>Everything that a job step may read about the cluster.</summary>
public sealed record StepInput
{
    public required ClusterState State { get; init; }

    /// <summary>Time since the job's record last changed, as observed by this leader.</summary>
    public TimeSpan Waited { get; init; }

    /// <summary>The cluster time, which is consistent across leaders.</summary>
    public long NowMs { get; init; }

    public NodeId Leader { get; init; }

    /// <summary>Whether the leader may still try to transfer Raft leadership to another node.</summary>
    public bool MayHandOver { get; init; }

    /// <summary>Components whose health is ignored.</summary>
    public IReadOnlyCollection<string> Ignored { get; init; } = [];

    /// <summary>Whether a node has reported recently and has caught up with the replicated cluster state.</summary>
    public Func<NodeId, bool> IsResponsive { get; init; } = _ => false;

    /// <summary>
    /// Returns how long ago the instance's lease was certain to have expired, if its node has stopped reporting. Otherwise
    /// returns zero.
    /// </summary>
    public Func<Assignment, TimeSpan> FencedFor { get; init; } = _ => TimeSpan.Zero;

    /// <summary>Whether the recorded status of an instance matches its node's latest report.</summary>
    public Func<Assignment, bool> HasReported { get; init; } = _ => false;

    /// <summary>Whether an instance that should be stopped is known to have stopped and cannot start again.</summary>
    public Func<Assignment, bool> HasStopped { get; init; } = _ => false;

    /// <summary>Returns the replication position of an instance, or null if it has not reported one.</summary>
    public Func<Assignment, ReplicaPosition?> PositionOf { get; init; } = _ => null;

    /// <summary>Returns the reported status of an instance's standby copy, or null if there is none.</summary>
    public Func<Assignment, StandbyCopy?> StandbyOf { get; init; } = _ => null;

    /// <summary>Whether an instance on a dead node is certain to have stopped.</summary>
    public Func<Assignment, bool> IsFenced { get; init; } = _ => false;

    /// <summary>Returns the instance that holds a user's data, by component and user key, or null for an unknown user.</summary>
    public Func<string, string, InstanceId?> HomeOf { get; init; } = (_, _) => null;

    /// <summary>Returns the destination for moving an instance: the requested node, or otherwise the best one.</summary>
    public Func<Assignment, NodeId?, Destination> DestinationOf { get; init; } =
        (_, _) => Destination.None("the state of the nodes is not known yet");

    /// <summary>Returns the instances that have left a node, but whose process there has not exited yet.</summary>
    internal Func<NodeId, IEnumerable<InstanceId>> LeftoversOn { get; init; } = _ => [];

    /// <summary>Whether the instance had a one-off container at its node's last report.</summary>
    internal Func<Assignment, bool> HasOneOff { get; init; } = _ => false;

    /// <summary>Returns why the budget of its component does not allow an instance to be stopped, or null.</summary>
    internal Func<Assignment, StopKind, StopHold?> HoldOf { get; init; } = (_, _) => null;

    /// <summary>Returns why a serving instance would not start on a node, or on any node if that is null.</summary>
    internal Func<Assignment, Node?, StopHold?> StartErrorOf { get; init; } = (_, _) => null;

    /// <summary>Returns the steps that would even out the projects. The flag overrides the moves of operators.</summary>
    internal Func<bool, IReadOnlyList<BalanceMove>> PlanBalance { get; init; } = _ => [];

    /// <summary>Returns for how long this leader has had no report from a node.</summary>
    internal Func<NodeId, TimeSpan> SilenceOf { get; init; } = _ => TimeSpan.Zero;

    /// <summary>Says whether the quorum allows a node to be switched off. The flag allows waiting for a handover of its vote.</summary>
    internal Func<Node, bool, QuorumVerdict> QuorumOf { get; init; } = (_, _) => QuorumVerdict.Spared;

    /// <summary>
    /// Returns the result that a node reported for a job task, or null if there is none yet. A task on a removed node counts as
    /// lost.
    /// </summary>
    public Func<JobWork, WorkResult?> ResultOf
    {
        get =>
            work =>
                IsRemoved(work.Node)
                    ? new WorkResult(work.Id, WorkState.Lost, "its node was removed from the cluster")
                    : field(work);
        init;
    } = _ => null;

    /// <summary>Returns what a finished task tells its job.</summary>
    public Pryv.Internal.V1.WorkOutput OutputOf(JobWork work) =>
        ResultOf(work) is { State: WorkState.Done } result
            ? result.Output ?? WorkText.ReadOutput(work.Action, result.Detail)
            : new();

    /// <summary>Whether a node was removed from the cluster. Removal is permanent.</summary>
    public bool IsRemoved(NodeId node) => State.Nodes.Find(node) is null or { IsRemoved: true };

    /// <summary>
    /// Returns true if the instance was deleted or scaled down, so that its data cannot be moved to another node.
    /// </summary>
    public bool IsBeingRemoved(Assignment assignment) =>
        State.Running.Components.GetValueOrDefault(assignment.Instance.Component) is not { Deleting: false } component
        || !component.Spec.Has(assignment.Instance);

    /// <summary>
    /// Creates a request to act on an instance, for example to stop it. The request records the current versions of the component
    /// and of the instance's assignment.
    /// </summary>
    public JobDecision Decide(Assignment assignment, string action, string reason) =>
        new(assignment.Instance, action, reason)
        {
            ComponentVersion = State.Running.Components[assignment.Instance.Component].Version,
            AssignmentChanged = assignment.Changed,
        };

    /// <summary>
    /// Returns the action that marks all existing copies of the instance's data as outdated. Call it after a job has replaced the
    /// data, before the instance starts.
    /// </summary>
    public IReadOnlyList<JobDecision> Replaced(Assignment assignment, string reason) =>
        [Decide(assignment, JobDecision.Replace, reason)];
}

/// <summary>The node that an instance can move to, or the reason why it cannot move.</summary>
/// <param name="Node">The target node, or null if there is an error.</param>
/// <param name="Ports">The instance's port numbers on that node.</param>
/// <param name="Error">An error message, or empty.</param>
public sealed record Destination(Node? Node, IReadOnlyDictionary<string, int> Ports, string Error)
{
    public static Destination None(string error) => new(null, new SortedDictionary<string, int>(StringComparer.Ordinal), error);
}
