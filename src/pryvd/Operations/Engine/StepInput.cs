using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;

namespace Pryvd.Operations;

/// <summary>What a step decides from, beside its job.</summary>
public sealed record StepInput
{
    public required ClusterState State { get; init; }

    /// <summary>For how long this leader has seen the job as it is now.</summary>
    public TimeSpan Waited { get; init; }

    /// <summary>The cluster's time, which all leaders have in common.</summary>
    public long NowMs { get; init; }

    /// <summary>The node that leads.</summary>
    public NodeId Leader { get; init; }

    /// <summary>Whether it can still try to let another node lead.</summary>
    public bool MayHandOver { get; init; }

    /// <summary>Components that need not be well.</summary>
    public IReadOnlyCollection<string> Ignored { get; init; } = [];

    /// <summary>Whether a node reported lately and has the whole state.</summary>
    public Func<NodeId, bool> Hears { get; init; } = _ => false;

    /// <summary>Whether what is recorded of an instance is what its node says now.</summary>
    public Func<Assignment, bool> HasTold { get; init; } = _ => false;

    /// <summary>Whether an instance that shall not run is known not to, and cannot start again.</summary>
    public Func<Assignment, bool> HasStopped { get; init; } = _ => false;

    /// <summary>How far a copy of an instance is; null when it has not said it.</summary>
    public Func<Assignment, Position?> PositionOf { get; init; } = _ => null;

    /// <summary>What is said of the standby of an instance; null where there is none.</summary>
    public Func<Assignment, StandbyCopy?> StandbyOf { get; init; } = _ => null;

    /// <summary>Whether an instance whose node is dead has ended for certain.</summary>
    public Func<Assignment, bool> HasEnded { get; init; } = _ => false;

    /// <summary>The instance that has the data of a user, by component and key; null for nobody who is known.</summary>
    public Func<string, string, InstanceId?> HomeOf { get; init; } = (_, _) => null;

    /// <summary>Where an instance can move to: the node that is asked for, or the best one.</summary>
    public Func<Assignment, NodeId?, Destination> DestinationOf { get; init; } = (_, _) => Destination.None("nobody knows the nodes yet");

    /// <summary>What a node said of work; null when it has said nothing yet. A node that was taken out of the cluster never will.</summary>
    public Func<JobWork, WorkResult?> ResultOf
    {
        get => work => IsGone(work.Node) ? new WorkResult(work.Id, WorkState.Lost, "its node was taken out of the cluster") : field(work);
        init;
    } = _ => null;

    /// <summary>Whether a node was taken out of the cluster. It never comes back.</summary>
    public bool IsGone(NodeId node) => State.Nodes.Find(node) is null or { IsGone: true };

    /// <summary>Whether the instance was deleted or scaled away, so that no node can be given its home.</summary>
    public bool IsBeingRemoved(Assignment held) =>
        State.Running.Components.GetValueOrDefault(held.Instance.Component) is not { Deleting: false } component
        || !component.Spec.Has(held.Instance);

    /// <summary>What a step wants of an instance, decided from the records that it sees.</summary>
    public JobDecision Wish(Assignment held, string action, string reason) => new(held.Instance, action, reason)
    {
        ComponentVersion = State.Running.Components[held.Instance.Component].Version,
        AssignmentChanged = held.Changed,
    };

    /// <summary>Starts a new lineage, once a job has replaced the data of an instance and before that instance starts.</summary>
    public IReadOnlyList<JobDecision> Replaced(Assignment held, string reason) =>
        DataHistories.AreKnown(State) ? [Wish(held, JobDecision.Replace, reason)] : [];
}

/// <summary>Where an instance can go now, or why it cannot.</summary>
/// <param name="Node">Null when there is a problem.</param>
/// <param name="Ports">The numbers of its ports there.</param>
/// <param name="Problem">For people; empty for none.</param>
public sealed record Destination(Node? Node, IReadOnlyDictionary<string, int> Ports, string Problem)
{
    public static Destination None(string problem) => new(null, new SortedDictionary<string, int>(StringComparer.Ordinal), problem);
}
