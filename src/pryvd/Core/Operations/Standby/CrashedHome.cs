using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.Operations;

internal enum CrashVerdict
{
    /// <summary>The standby has no confirmed write that the home lacks.</summary>
    Start,

    /// <summary>The standby has not said yet what it has.</summary>
    Wait,
    FailOver,

    /// <summary>The standby may have confirmed writes that the home lacks, but does not take over.</summary>
    StartBehind,
}

/// <summary>
/// Decides what a mirrored instance does after its machine has crashed and returned before a failover. Its disk may lack writes that
/// were confirmed but never flushed, and a new sender would delete them on the standby.
/// </summary>
internal sealed class CrashedHome
{
    /// <summary>A dead standby is replaced earlier, if another node is left.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private TimeSpan? _waitsSince;

    /// <summary>Whether users expect unflushed writes to survive, as of the last verdict.</summary>
    private bool _hasGate;

    /// <summary>Whether the standby has been running since it was last connected. Null until it has introduced itself.</summary>
    public bool? StandbyHasReceipts { get; set; }

    /// <summary>
    /// Whether a start on this disk may have lost writes that the standby has. A running standby may have them also when it is not in
    /// sync.
    /// </summary>
    public bool MayBeBehind => StandbyHasReceipts ?? _hasGate;

    /// <param name="isStateCurrent">Whether this node has heard from a leader. No failover can happen before that.</param>
    /// <param name="now">The time of a monotonic clock.</param>
    public CrashVerdict Judge(ClusterState state, Assignment assignment, bool isStateCurrent, TimeSpan now)
    {
        var isAhead = assignment.History.Sync is { IsGated: true, HasAllWrites: true };
        _hasGate = isAhead || _waitsSince is not null || Gates.FindObstacle(assignment.Spec) is null;
        if (!isAhead || !MayBeBehind)
        {
            return MayBeBehind ? CrashVerdict.StartBehind : CrashVerdict.Start;
        }

        _waitsSince ??= isStateCurrent ? now : null;
        var mayFailOver =
            Standbys.TakesOver(state, assignment)
            && state.Running.Components.GetValueOrDefault(assignment.Instance.Component) is { Stopped: false, Deleting: false };
        if (!mayFailOver || now - _waitsSince > MaxWait + Standbys.ShortestFailoverDelay(state, assignment))
        {
            return CrashVerdict.StartBehind;
        }

        return StandbyHasReceipts is null ? CrashVerdict.Wait : CrashVerdict.FailOver;
    }
}
