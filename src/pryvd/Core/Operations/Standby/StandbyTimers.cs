using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Copies;

namespace Pryvd.Operations;

/// <summary>
/// Decides when the rounds of one node's standbys start, and which periodic work each of them includes. The caller runs the
/// rounds, and passes the time of a monotonic clock.
/// </summary>
internal sealed class StandbyTimers
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Bounds how much older a restored disk of the instance's node can be without being noticed.</summary>
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxFirstCopyDelay = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan LinkTimeout = TimeSpan.FromSeconds(20);

    private readonly Dictionary<InstanceId, Timers> _all = [];
    private long _rounds;

    /// <summary>The instances that have a standby here, or whose last round is still running.</summary>
    public IReadOnlyCollection<InstanceId> Instances => _all.Keys;

    /// <summary>Returns the rounds to start now. The caller must pass each of them to <see cref="End"/>.</summary>
    /// <param name="standbys">All standbys of the node.</param>
    public List<Round> Poll(ClusterState state, IReadOnlyList<StandbyDemand> standbys, TimeSpan now)
    {
        var ended = _all.Keys.Except(standbys.Select(standby => standby.Assignment.Instance));
        ended.Where(instance => _all[instance].Running is null).ToList().ForEach(instance => _all.Remove(instance));

        var (started, due) = (new List<Round>(), new List<DueRound>());
        foreach (var standby in standbys)
        {
            var assignment = standby.Assignment;
            var timers = _all.GetValueOrDefault(assignment.Instance) ?? (_all[assignment.Instance] = new Timers());
            if (timers.IsBusy)
            {
                continue;
            }

            var kind = FindDueKind(state, standby, timers, now);
            if (kind is RoundKind.Last or RoundKind.Watch)
            {
                started.Add(Start(assignment, kind.Value, now));
            }
            else if (kind is not null && StandbySchedule.MayRunRound(state, assignment))
            {
                due.Add(new DueRound(assignment, standby.Copy?.SnapshotTimeMs ?? 0, kind == RoundKind.Urgent));
            }
        }

        var syncs = _all.Values.Count(timers => timers is { IsBusy: true, MirroredSince: null });
        foreach (var round in StandbySchedule.Choose(due, syncs).ToList())
        {
            started.Add(Start(round.Assignment, round.IsUrgent ? RoundKind.Urgent : RoundKind.Scheduled, now));
        }

        return started;
    }

    /// <summary>The end of a watch that another round has replaced has no effect.</summary>
    public void End(Round round, RoundResult result, TimeSpan now)
    {
        if (_all.GetValueOrDefault(round.Instance) is not { } timers || timers.Running != round)
        {
            return;
        }

        timers.Running = null;
        timers.IsUnchanged = result.Outcome == RoundOutcome.Current;
        if (result.HistoryTime is { } took)
        {
            timers.NextPoint = now + StandbySchedule.HistoryDelay(took, timers.IsContinuous);
        }

        if (round.Kind == RoundKind.Watch)
        {
            return;
        }

        var hasFailed = result.Outcome == RoundOutcome.Failed;
        timers.Ended = now;
        timers.Failures = hasFailed ? timers.Failures + 1 : 0;
        timers.UrgentFailures = hasFailed && round.Kind == RoundKind.Urgent ? timers.UrgentFailures + 1 : 0;
        timers.LinkDownSince = result.IsLinkDown ? timers.LinkDownSince ?? now : null;
        if (round.Confirms && result.Outcome != RoundOutcome.Skipped)
        {
            timers.NextConfirmation = now + ConfirmInterval;
        }
    }

    /// <summary>Makes a round due for each standby.</summary>
    public void Expire()
    {
        foreach (var timers in _all.Values)
        {
            timers.Began = null;
        }
    }

    private static RoundKind? FindDueKind(ClusterState state, StandbyDemand standby, Timers timers, TimeSpan now)
    {
        if (standby.IsLastRequested)
        {
            return RoundKind.Last;
        }

        var assignment = standby.Assignment;
        var configured = TimeSpan.FromMilliseconds(Standbys.IntervalMs(state.Settings, assignment.Spec));
        if (
            standby.IsRequested
            || StandbySchedule.IsAwaitedByUpdate(state, assignment, standby.Copy)
            || StandbySchedule.IsAwaitedByFailover(state, assignment, standby.Copy)
        )
        {
            // A stopped instance is not paused by a sync, and may be waiting for one to start again.
            var backoff = StandbySchedule.StoppedAtMs(state, assignment) is null
                ? StandbySchedule.Backoff(configured, timers.UrgentFailures, urgentInterval: PollInterval)
                : StandbySchedule.Backoff(PollInterval, timers.Failures);

            // Visitors may be waiting for the first round of a request. Only its repetitions need a pause.
            var interval = timers.WasUrgent ? PollInterval : TimeSpan.Zero;
            return timers.HasWaited(interval, backoff, now) ? RoundKind.Urgent : null;
        }

        if (configured == TimeSpan.Zero || timers.Running is not null)
        {
            return null;
        }

        if (MayWatch(standby, timers, now))
        {
            return RoundKind.Watch;
        }

        return timers.HasWaited(configured, StandbySchedule.Backoff(configured, timers.Failures), now)
            ? RoundKind.Scheduled
            : null;
    }

    /// <summary>A continuous standby without a mirror needs a sync only after a change of the data.</summary>
    private static bool MayWatch(StandbyDemand standby, Timers timers, TimeSpan now) =>
        timers is { IsUnchanged: true, IsContinuous: true, MirroredSince: null }
        && now - timers.Began < StandbySchedule.MaxTimeWithoutSync
        && standby.Assignment.Node == timers.Home
        && Standbys.IsContinuous(standby.Assignment.Spec)
        && !standby.Assignment.History.Sync.IsMirrored
        && CopyPolicy.IsCurrent(standby.Assignment, standby.Copy);

    private Round Start(Assignment assignment, RoundKind kind, TimeSpan now)
    {
        var timers = _all[assignment.Instance];
        if (kind != RoundKind.Watch)
        {
            (timers.Began, timers.Home, timers.IsContinuous) = (now, assignment.Node, Standbys.IsContinuous(assignment.Spec));
            timers.WasUrgent = kind == RoundKind.Urgent;
            timers.MirroredSince = assignment.History.Sync.IsMirrored ? timers.MirroredSince ?? now : null;
        }

        return timers.Running = new Round(++_rounds, assignment.Instance, kind)
        {
            MayKeepPoint = now >= timers.NextPoint,
            Confirms = timers.MirroredSince is not null && now >= timers.NextConfirmation,
            MayDelayFirstCopy = now - (timers.MirroredSince ?? now) < MaxFirstCopyDelay,
            MayBypassLink = now - timers.LinkDownSince > LinkTimeout,
        };
    }

    private sealed class Timers
    {
        public Round? Running { get; set; }

        /// <summary>The start of the last round that was not a watch.</summary>
        public TimeSpan? Began { get; set; }

        public TimeSpan Ended { get; set; }

        /// <summary>Whether that round was urgent.</summary>
        public bool WasUrgent { get; set; }

        /// <summary>The node from which that round copied.</summary>
        public NodeId Home { get; set; }

        public bool IsContinuous { get; set; }

        /// <summary>Whether the last round or watch found the standby to have all writes.</summary>
        public bool IsUnchanged { get; set; }

        /// <summary>The number of rounds in a row that have failed.</summary>
        public int Failures { get; set; }

        /// <summary>How many of them were urgent. A new urgent request is tried at once.</summary>
        public int UrgentFailures { get; set; }

        public TimeSpan NextPoint { get; set; }

        public TimeSpan NextConfirmation { get; set; }

        public TimeSpan? MirroredSince { get; set; }

        public TimeSpan? LinkDownSince { get; set; }

        public bool IsBusy => Running is { Kind: not RoundKind.Watch };

        public bool HasWaited(TimeSpan interval, TimeSpan backoff, TimeSpan now) =>
            Began is not { } began || (now - began >= interval && now - Ended >= backoff);
    }
}
