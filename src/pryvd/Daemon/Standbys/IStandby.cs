using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>
/// One instance's standby on this node, either synced or mirrored. Only <see cref="StandbyManager"/> calls it, and holds the
/// standby's lock while it catches up, keeps a point or scrubs.
/// </summary>
internal interface IStandby
{
    /// <summary>Changes whenever the standby's files do.</summary>
    string ContentId { get; }

    StandbyCopy ReadStatus();

    /// <summary>Brings the standby up to date, and makes the copy that an update waits for.</summary>
    Task<RoundResult> CatchUpAsync(ClusterState state, Assignment assignment, Round round, CancellationToken cancel);

    /// <summary>Adds the standby's present state to the history.</summary>
    /// <returns>Null if no point with that state could be kept, which is normal on some file systems.</returns>
    Task<HistoryPoint?> KeepPointAsync(CancellationToken cancel);

    /// <summary>Opens the present state, which must be complete.</summary>
    /// <param name="needsDisk">Whether the folder must be on the disk, so that a copy can share its blocks. The standby waits meanwhile.</param>
    Task<OpenCopy> OpenAsync(bool needsDisk, CancellationToken cancel);

    /// <summary>Opens a point that this kind of standby has kept, even if the standby has ended since.</summary>
    Task<OpenCopy> OpenPointAsync(DataCopy point, CancellationToken cancel);

    bool IsScrubDue(ClusterState state, Assignment assignment);

    /// <summary>Advances the comparison of the standby with the live data by one step.</summary>
    Task ScrubAsync(ClusterState state, Assignment assignment, CancellationToken cancel);

    /// <summary>Reserves the newest complete state for a failover, and ends all changes to it.</summary>
    Task<Promotion> PromoteAsync(Assignment assignment, long job, CancellationToken cancel);

    /// <summary>Deletes the files that the other kind of standby has replaced.</summary>
    void Discard();
}

/// <param name="TimeMs">The point has every write before this cluster time.</param>
internal sealed record HistoryPoint(string Folder, long TimeMs);

/// <summary>The two kinds of one instance's standby, which share a folder.</summary>
internal sealed record StandbyKinds(IStandby Synced, IStandby Mirrored);
