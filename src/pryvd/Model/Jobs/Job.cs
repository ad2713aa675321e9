using System.Collections.Immutable;
using Pryv.Consensus;
using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>A long operation in steps (R9). Every leader goes on with it from this record alone.</summary>
public sealed record Job
{
    public const int MaxMessage = 500;

    /// <summary>The value with the name of the node from which a job moves an instance.</summary>
    public const string From = "from";

    /// <summary>The value that says for how many milliseconds that node keeps what it had; absent for a day.</summary>
    public const string Keep = "keep_ms";

    /// <summary>0 until it has been started.</summary>
    public long Id { get; init; }

    /// <summary>Such as <c>drain</c>; its steps are in the folder Jobs.</summary>
    public required string Kind { get; init; }

    /// <summary>What it works on now, and no other job may meanwhile (O3), such as <c>node/n2</c>.</summary>
    public required ImmutableArray<string> Subjects { get; init; }

    /// <summary>What was asked for, and what a step keeps for later ones.</summary>
    public required ImmutableSortedDictionary<string, string> Values { get; init; }

    public JobState State { get; init; }

    public required string Step { get; init; }

    /// <summary>For people: what it waits for, or how it ended.</summary>
    public string Message { get; init; } = "";

    public JobWork? Work { get; init; }

    /// <summary>Who started it.</summary>
    public Actor Actor { get; init; } = new("", -1, 0);

    public string Cause { get; init; } = "";

    public long StartedMs { get; init; }

    public long ChangedMs { get; init; }

    /// <summary>Index of its last change.</summary>
    public LogIndex Changed { get; init; }

    public bool IsOpen => State is JobState.Running or JobState.Waiting or JobState.Halted or JobState.Cancelling;

    /// <summary>A value, or the empty text.</summary>
    public string this[string name] => Values.GetValueOrDefault(name, "");

    /// <summary>The empty text removes the value.</summary>
    public Job With(string name, string value) => this with { Values = value.Length == 0 ? Values.Remove(name) : Values.SetItem(name, value) };
}

/// <summary>A job after a step, and what is done to nodes together with that.</summary>
public sealed record JobChange(Job Job, ImmutableArray<NodeWish> Nodes)
{
    /// <summary>Decisions on instances that are carried out with it.</summary>
    public ImmutableArray<JobDecision> Instances { get; init; } = [];

    /// <summary>Users that get another home with it.</summary>
    public ImmutableArray<UserWish> Users { get; init; } = [];

    /// <summary>What was saved with the step (<see cref="ClusterState.Backups"/>).</summary>
    public ImmutableArray<string> Saved { get; init; } = [];

    /// <summary>Nothing changes but the leader.</summary>
    public bool NeedsOtherLeader { get; init; }
}

/// <summary>One of <see cref="NodeActions"/> for a node.</summary>
public sealed record NodeWish(string Node, string Action);

/// <summary>How a job stands. The last three are ends.</summary>
public enum JobState
{
    Running,

    /// <summary>It goes on when a person approves.</summary>
    Waiting,

    /// <summary>A step failed. A person lets it try again, or cancels it.</summary>
    Halted,

    /// <summary>It goes back, step by step.</summary>
    Cancelling,
    Done,

    /// <summary>It could not go on, and nothing was left to take back.</summary>
    Failed,
    Cancelled,
}

/// <summary>A user gets another home, together with a step of a job. It is refused where one of both instances has stopped or moved since it was decided.</summary>
/// <param name="Key">Of the <see cref="Users.UserName"/>.</param>
/// <param name="FromGeneration">Of the assignment that the source had.</param>
/// <param name="ToGeneration">The same for the target.</param>
public sealed record UserWish(string Key, InstanceId From, long FromGeneration, InstanceId To, long ToGeneration)
{
    /// <summary>Of a user whom the cluster does not know, and who lives in <see cref="To"/> from then on; empty for all others.</summary>
    public string NewName { get; init; } = "";

    /// <summary>In place of all that, <see cref="From"/> shall have nothing of the user any more. Whoever lives there is removed.</summary>
    public bool Ends { get; init; }
}
