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

    /// <summary>The component whose data a job copies into a clone.</summary>
    public static readonly JobField<string> CloneOf = JobField.Text("clone_of");

    /// <summary>The job number, or 0 until the job has been started.</summary>
    public long Id { get; init; }

    /// <summary>
    /// The kind of operation, such as <c>drain</c>. The steps of each kind are defined in the Operations source folder.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>The objects that this job has locked against other jobs, such as <c>node/n2</c>.</summary>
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

    /// <summary>Log index of the command that last changed the job.</summary>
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

/// <summary>The result of a job step: the job's new record, and the node changes that are applied atomically with it.</summary>
public sealed record JobChange(Job Job, ImmutableArray<JobNodeAction> Nodes)
{
    /// <summary>Actions on instances, such as stopping or moving them, that are applied atomically with the job step.</summary>
    public ImmutableArray<JobDecision> Instances { get; init; } = [];

    /// <summary>Reassignments of application users to other instances that are applied atomically with the job step.</summary>
    public ImmutableArray<UserHomeChange> Users { get; init; } = [];

    /// <summary>The items that the step backed up, as keys of <see cref="ClusterState.Backups"/>.</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <summary>The change to the cloned component that is applied atomically with the job step, or null.</summary>
    public CloneChange? CloneChange { get; init; }

    /// <summary>True if the only thing that the job step needs is a transfer of Raft leadership to another node.</summary>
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
/// Changes, as part of a job step, which instance stores a user's data. The change is rejected if the source or target instance
/// has stopped or moved since the step was evaluated.
/// </summary>
/// <param name="Key">The lookup key of the user's name (see <see cref="Users.UserName"/>).</param>
/// <param name="FromGeneration">Assignment generation of the source instance.</param>
/// <param name="ToGeneration">Assignment generation of the target instance.</param>
public sealed record UserHomeChange(string Key, InstanceId From, long FromGeneration, InstanceId To, long ToGeneration)
{
    /// <summary>
    /// If the user does not exist in the cluster yet, the name under which the user is created in the instance <see cref="To"/>.
    /// Otherwise empty.
    /// </summary>
    public string NewName { get; init; } = "";

    /// <summary>
    /// If true, all of the user's data is deleted from <see cref="From"/> instead of being moved. If the user is assigned to that
    /// instance, the user is also removed from the cluster.
    /// </summary>
    public bool RemovesUser { get; init; }
}
