using Pryv.Consensus;

namespace Pryvd.Model.Components;

/// <summary>The cluster's record of a component.</summary>
public sealed record Component
{
    public string Name => Spec.Name;

    public required ComponentSpec Spec { get; init; }

    /// <summary>The spec as canonical JSON, so that equal text means an equal spec.</summary>
    public required string SpecJson { get; init; }

    /// <summary>The version of the spec, starting at 1.</summary>
    public required long Version { get; init; }

    /// <summary>
    /// The last spec version that changed how the component's processes run (<see cref="RuntimeSpec"/>). Never greater than
    /// <see cref="Version"/>.
    /// </summary>
    public required long RunVersion { get; init; }

    /// <summary>If true, the component's instances are stopped, but their data folders are kept.</summary>
    public required bool Stopped { get; init; }

    /// <summary>The services that an operator has stopped one by one, sorted by name.</summary>
    public IReadOnlyList<string> StoppedParts { get; init; } = [];

    /// <summary>The component is being deleted: its instances are stopped and removed, and then this record is removed.</summary>
    public required bool Deleting { get; init; }

    /// <summary>The retention policy that applies to the component's data once the component is deleted.</summary>
    public DataRetention DataRetention { get; init; } = DataRetention.Stays;

    /// <summary>Log index of the command that deleted all of the component's earlier data, or 0.</summary>
    public long EmptyFrom { get; init; }

    /// <summary>
    /// Unless this is 0, the data folders from this log index up to <see cref="EmptyFrom"/> are retired instead of deleted.
    /// </summary>
    public long SparedFrom { get; init; }

    public UpdateState Update { get; init; } = UpdateState.None;

    /// <summary>While the current version is on trial, the version that new and moved instances get. Otherwise 0.</summary>
    internal long Approved { get; init; }

    /// <summary>The <see cref="RunVersion"/> of <see cref="Approved"/>.</summary>
    internal long ApprovedRunVersion { get; init; }

    /// <summary>Whether the update or restart in progress continues although other instances do not serve.</summary>
    internal bool IsForced { get; init; }

    /// <summary>Whether an automatic update has asked for <c>rollback: data</c> for the current version.</summary>
    internal bool ForcesDataRollback { get; init; }

    /// <summary>Whether the data is copied before the update to the current version, and returns if that version fails.</summary>
    internal bool RollsBackData => ForcesDataRollback || Spec.EffectiveUpdatePolicy.RollsBackData;

    /// <summary>The ids of the images that were rolled back in services with automatic updates, oldest first.</summary>
    internal IReadOnlyList<string> RejectedImages { get; init; } = [];

    internal Blockage? Blocked { get; init; }

    /// <summary>Log index of the command that last requested a rolling restart, or 0.</summary>
    public long RestartFrom { get; init; }

    /// <summary>The latest spec version for which the <c>release</c> hook has run or was not needed, or 0.</summary>
    public long Released { get; init; }

    /// <summary>
    /// If one command changed this component together with others, the log index of that command; otherwise 0. Such components
    /// are rolled back together. They also wait for each other's release steps, such as database migrations.
    /// </summary>
    public long Batch { get; init; }

    /// <summary>Log index at which the component was created, or 0 if that was not recorded.</summary>
    public long Created { get; init; }

    /// <summary>True if the release hook of the current version has yet to run.</summary>
    public bool IsReleasePending => Spec.Hooks.ContainsKey(HookNames.Release) && Released != RunVersion;

    /// <summary>Index of the command that last changed this record.</summary>
    public required LogIndex Changed { get; init; }
}
