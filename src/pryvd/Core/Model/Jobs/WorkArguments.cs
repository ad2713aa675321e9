using Pryvd.Model.Components;

namespace Pryvd.Model.Jobs;

/// <summary>What a <see cref="JobWork"/> acts on. Each action names the members that it uses.</summary>
public sealed record WorkArguments
{
    public string Hook { get; init; } = "";

    public IReadOnlyList<InstanceId> Instances { get; init; } = [];

    /// <summary>The name under which the repository stores the backup.</summary>
    public string BackupSubject { get; init; } = "";

    public IReadOnlyList<string> Urls { get; init; } = [];

    public string Image { get; init; } = "";

    public WorkMode Mode { get; init; }

    public bool Equals(WorkArguments? other) =>
        other is not null
        && (Hook, BackupSubject, Image, Mode) == (other.Hook, other.BackupSubject, other.Image, other.Mode)
        && Instances.SequenceEqual(other.Instances)
        && Urls.SequenceEqual(other.Urls);

    public override int GetHashCode() => HashCode.Combine(Hook, BackupSubject, Image, Mode);
}

public enum WorkMode
{
    None,

    /// <summary>A copy of data that no longer changes.</summary>
    FinalPass,

    /// <summary>An installation that may restart the container engine.</summary>
    OnDrainedNode,

    /// <summary>An inspection or a reboot that confirms a node's turn, and downloads nothing.</summary>
    AfterTurn,

    /// <summary>An inspection of a node whose last turn has failed.</summary>
    AfterFailure,
}
