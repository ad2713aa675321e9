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

    private readonly ConcurrentDictionary<InstanceId, Entry> _entries = new();
    private readonly long _startedAt = session.Clock.GetTimestamp();

    public IEnumerable<NodeWarning> Warnings =>
        _entries.OrderBy(item => item.Key).Select(item => item.Value.Warning).OfType<NodeWarning>();

    /// <param name="status">Null when the sender has ended.</param>
    public void Note(InstanceId instance, SenderStatus? status) => _entries.GetOrAdd(instance, _ => new Entry()).Sender = status;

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
            entry.Time.Observe(assignment.History.Sync, session.Clock.GetElapsedTime(_startedAt));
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
            return DescribeCause(state, sender, standby.Name);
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
            _ => $"{standby} has not begun to catch up. 'pryvd component show' names its problem",
        };
    }

    private sealed class Entry
    {
        public UnprotectedTime Time { get; } = new();

        public SenderStatus? Sender { get; set; }

        public NodeWarning? Warning { get; set; }

        public Deadline NextText { get; set; }
    }
}
