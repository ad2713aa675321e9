using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A long-running operation that consists of steps. Any leader can continue the job from this record alone.</summary>
public sealed record Job
{
    public const int MaxMessage = 500;

    /// <summary>The node from which a job moves an instance.</summary>
    public static readonly JobField<string> From = JobField.Text("from");

    /// <summary>
    /// How long the source node retains the instance's old data after a move, in milliseconds. The default is one day.
    /// </summary>
    public static readonly JobField<long?> Keep = JobField.OptionalInteger("keep_ms");

    /// <summary>The name of the node that a job has taken out of service.</summary>
    internal static readonly JobField<string> Node = JobField.Text("node");

    /// <summary>The action that gives that node the state which an operator last asked for.</summary>
    internal static readonly JobField<string> NodeStateBefore = JobField.Text("before");

    /// <summary>If set, the job stops instances although others of their component do not serve.</summary>
    internal static readonly JobField<bool> Force = JobField.Flag("force");

    /// <summary>For a job that copies the data of another component, as for a clone: the name of that component.</summary>
    public static readonly JobField<string> CloneOf = JobField.Text("clone_of");

    /// <summary>Set if a failover has promoted a mirrored standby that was in sync.</summary>
    public static readonly JobField<bool> Lossless = JobField.Flag("lossless");

    /// <summary>Set if a move promotes a mirrored standby instead of copying the data.</summary>
    internal static readonly JobField<bool> SwapsRoles = JobField.Flag("swaps_roles");

    /// <summary>Set if no other machine could confirm the position of that standby, which had restarted.</summary>
    internal static readonly JobField<bool> Unverified = JobField.Flag("unverified");

    /// <summary>Set for a job that is cancelled when a new job needs its subjects.</summary>
    internal static readonly JobField<bool> Yields = JobField.Flag("yields");

    /// <summary>The job to which this one has given way. That job continues only when this one has ended.</summary>
    internal static readonly JobField<long?> YieldedTo = JobField.OptionalInteger("yielded_to");

    /// <summary>The job number, or 0 until the job has been started.</summary>
    public long Id { get; init; }

    /// <summary>
    /// The kind of operation, such as <c>drain</c>. The steps of each kind are defined in the Operations source folder.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>The objects that this job has locked, such as <c>node/n2</c>. No other job may use them.</summary>
    public required ImmutableArray<string> Subjects { get; init; }

    /// <summary>The job's parameters, and values that steps pass to later steps.</summary>
    public required ImmutableSortedDictionary<string, string> Values { get; init; }

    public JobState State { get; init; }

    public required string Step { get; init; }

    /// <summary>Tells operators what the job is waiting for, or how it ended.</summary>
    public string Message { get; init; } = "";

    public JobWork? Work { get; init; }

    /// <summary>The actor that started the job.</summary>
    public Actor Actor { get; init; } = new("", -1, 0);

    public string Cause { get; init; } = "";

    public long StartedMs { get; init; }

    public long ChangedMs { get; init; }

    /// <summary>Raft log index of the command that last changed this job.</summary>
    public LogIndex Changed { get; init; }

    public bool IsOpen => State is JobState.Running or JobState.Waiting or JobState.Halted or JobState.Cancelling;

    public T Get<T>(JobField<T> field) => field.Parse(Values.GetValueOrDefault(field.Key, ""));

    /// <summary>Returns the job with the field set. A value that serializes to an empty string removes the field.</summary>
    public Job With<T>(JobField<T> field, T value)
    {
        var text = field.Format(value);
        return this with { Values = text.Length == 0 ? Values.Remove(field.Key) : Values.SetItem(field.Key, text) };
    }
}

/// <summary>The result of a job step: the updated job, and any changes to nodes. Both are applied atomically.</summary>
public sealed record JobChange(Job Job, ImmutableArray<JobNodeAction> Nodes)
{
    /// <summary>Actions on instances, such as stopping or moving them, that are applied atomically with the job step.</summary>
    public ImmutableArray<JobDecision> Instances { get; init; } = [];

    /// <summary>Moves of application users to other instances. They are committed together with the job step.</summary>
    public ImmutableArray<UserHomeChange> Users { get; init; } = [];

    /// <summary>The items that the step backed up, as keys of <see cref="ClusterState.Backups"/>.</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <summary>The time of the data in those backups, or 0 if it is not recorded.</summary>
    public long SavedDataMs { get; init; }

    /// <summary>
    /// A change to the cloned component that must be applied in the same transaction as this job step, or null.
    /// </summary>
    public CloneChange? CloneChange { get; init; }

    public JobDeploy? Deploy { get; init; }

    /// <summary>True if the job step is only waiting for another node to become the Raft leader.</summary>
    public bool NeedsOtherLeader { get; init; }
}

/// <summary>One of the <see cref="NodeActions"/>, to be applied to a node.</summary>
public sealed record JobNodeAction(string Node, string Action);

/// <summary>The state of a job. The last three states are final.</summary>
public enum JobState
{
    Running,

    /// <summary>The job is waiting for an operator's approval.</summary>
    Waiting,

    /// <summary>A step failed. An operator must retry or cancel the job.</summary>
    Halted,

    /// <summary>The job is being rolled back, one step at a time.</summary>
    Cancelling,
    Done,

    /// <summary>The job could not continue, and there was nothing left to roll back.</summary>
    Failed,
    Cancelled,
}

/// <summary>
/// Assigns a user to another instance as part of a job step. The change is rejected if either instance has stopped or moved since
/// the step was planned.
/// </summary>
/// <param name="Key">The user's normalized name (see <see cref="Users.UserName"/>).</param>
/// <param name="FromGeneration">
/// The source instance's generation (fencing token), or 0 if that instance is down and the user's replica takes over.
/// </param>
/// <param name="ToGeneration">The target instance's generation (fencing token).</param>
public sealed record UserHomeChange(string Key, InstanceId From, long FromGeneration, InstanceId To, long ToGeneration)
{
    /// <summary>The name with which to create the user in <see cref="To"/>. Empty if the user already exists.</summary>
    public string NewName { get; init; } = "";

    /// <summary>
    /// If true, the user's data is deleted from <see cref="From"/> instead of being moved. If that is the user's current
    /// instance, the user is also removed from the cluster.
    /// </summary>
    public bool RemovesUser { get; init; }
}
