using System.Collections.Concurrent;
using System.Globalization;
using Pryvd.Hosting;
using Pryvd.Mirror.Control;
using Pryvd.Mirror.Wire;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Operations;
using Pryvd.Sessions;

namespace Pryvd.Agent.Mirroring;

/// <summary>Reports the instances on this node whose mirrored standby is not in sync, with the cause and the remedy.</summary>
internal sealed class SyncMonitor(ClusterSession session)
{
    /// <summary>Each change of a warning's text is written to the Raft log.</summary>
    private static readonly TimeSpan TextInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<InstanceId, Entry> _entries = new();
    private readonly long _startedAt = session.Clock.GetTimestamp();

    public IEnumerable<NodeWarning> Warnings =>
        _entries.OrderBy(item => item.Key).Select(item => item.Value.Warning).OfType<NodeWarning>();

    /// <param name="status">Null when the sender has ended.</param>
    public void Note(InstanceId instance, SenderStatus? status)
    {
        var entry = _entries.GetOrAdd(instance, _ => new Entry());
        (entry.Sender, entry.Samples) = (status, status is null ? default : entry.Samples);
        if (entry.NextSample.IsExpired)
        {
            (entry.Samples, entry.NextSample) = ((entry.Samples.Later, status?.Waits), Deadline.In(SampleInterval));
        }
    }

    /// <summary>Adds the mean time for which calls and packets have waited lately.</summary>
    public void AddWaitsTo(Pryv.V1.GetFiguresReply reply)
    {
        foreach (var figures in reply.Figures)
        {
            if (
                InstanceId.TryParse(
                    figures.Subject.Replace(Monitoring.MetricHistory.InstancePrefix, "", StringComparison.Ordinal),
                    out var instance
                ) && _entries.GetValueOrDefault(instance) is { Sender.Waits: { } now } entry
            )
            {
                figures.CallWaitSeconds = MeanSince(entry.Samples.Earlier?.Calls, now.Calls);
                figures.PacketWaitSeconds = MeanSince(entry.Samples.Earlier?.Packets, now.Packets);
            }
        }

        static float MeanSince(WaitTotals? before, WaitTotals now) =>
            (float)((now.Seconds - (before?.Seconds ?? 0)) / Math.Max(1, now.Count - (before?.Count ?? 0)));
    }

    public void Observe(ClusterState state)
    {
        var wanted = state
            .Running.Assignments.On(new NodeId(session.NodeId))
            .Where(assignment => assignment.HomeMade && Standbys.WantsMirror(assignment.Spec))
            .ToList();
        _entries.Keys.Except(wanted.Select(item => item.Instance)).ToList().ForEach(ended => _entries.TryRemove(ended, out _));
        foreach (var assignment in wanted)
        {
            var entry = _entries.GetOrAdd(assignment.Instance, _ => new Entry());

            // A copy is never recorded as in sync. While it follows the writes, it has all that it can have.
            var isFollowing = Standbys.IsCopy(assignment.Spec) && entry.Sender is { Error: "", Phase: ReceiverPhase.Ready };
            var sync = isFollowing ? assignment.History.Sync with { InSync = true } : assignment.History.Sync;
            entry.Time.Observe(sync, session.Clock.GetElapsedTime(_startedAt));
            if (FindProblem(state, assignment, entry) is not { } problem)
            {
                entry.Warning = null;
            }
            else if (entry.Warning is null || entry.NextText.IsExpired)
            {
                entry.Warning = new NodeWarning(NodeWarningKind.StandbyBehind, $"{assignment.Instance}") { Detail = problem };
                entry.NextText = Deadline.In(TextInterval);
            }
        }

        session.Unprotected = [.. _entries.Select(item => (item.Key, item.Value.Time.Current, item.Value.Time.Total))];
        session.StandbyWaits =
        [
            .. from item in _entries
            let waits = item.Value.Sender?.Waits
            where waits is not null
            from kind in new[] { (Name: "call", Totals: waits.Calls), (Name: "packet", Totals: waits.Packets) }
            select (item.Key, kind.Name, kind.Totals.Count, kind.Totals.Seconds),
        ];
    }

    /// <summary>A missing sender or standby has an alert of its own.</summary>
    private static string? FindProblem(ClusterState state, Assignment assignment, Entry entry)
    {
        if (
            entry.Sender is not { } sender
            || LostHome.StandbyNodeOf(state, assignment) is not { State: not NodeState.Dead } standby
        )
        {
            return null;
        }

        if (entry.Time.IsTooLong)
        {
            return DescribeCause(
                state,
                Standbys.IsCopy(assignment.Spec) ? sender with { DistantMs = null } : sender,
                standby.Name
            );
        }

        return entry.Time.KeepsDroppingOut
            ? $"it keeps dropping out, because {standby.Name} is slow to confirm writes. Check the load of its disk, and the network"
            : null;
    }

    private static string DescribeCause(ClusterState state, SenderStatus sender, string standby)
    {
        var limit = SettingRule.StandbyMaxRoundTrip;
        return sender switch
        {
            { Error.Length: > 0 } =>
                $"{sender.Error}. Check the disk of {standby}, and that its TCP port {Standbys.MirrorPort} is open",
            { Progress: { } done } => string.Create(
                CultureInfo.InvariantCulture,
                $"{standby} is catching up, and has got {done.Files} files so far ({Quantities.FormatApproximateSize(done.Bytes)}). "
                    + $"Keep both machines running until it has all"
            ),
            { DistantMs: { } ms } => string.Create(
                CultureInfo.InvariantCulture,
                $"the round trip to {standby} is {ms:0} ms, and flushes wait only for a standby within {limit.Read(state.Vars)} ms. "
                    + $"'pryvd var set {limit.Key}={Math.Ceiling(ms * 1.5):0}' makes each flush wait for it"
            ),
            { Phase: ReceiverPhase.Applying or ReceiverPhase.Ready } =>
                $"{standby} does not keep up with the writes. Check the load of its disk, and the network",
            _ => $"{standby} has not begun to catch up. 'pryvd show' names its problem",
        };
    }

    private sealed class Entry
    {
        public UnprotectedTime Time { get; } = new();

        public SenderStatus? Sender { get; set; }

        public NodeWarning? Warning { get; set; }

        public Deadline NextText { get; set; }

        public (SenderWaits? Earlier, SenderWaits? Later) Samples { get; set; }

        public Deadline NextSample { get; set; } = Deadline.In(TimeSpan.Zero);
    }
}
