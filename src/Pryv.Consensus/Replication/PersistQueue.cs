using Pryv.Consensus.Core;

namespace Pryv.Consensus.Replication;

/// <summary>
/// Allows only one log write at a time. Entries that arrive during a write are combined into the next write, so that many
/// proposals share one flush.
/// </summary>
internal sealed class PersistQueue
{
    private Batch? _underWay;
    private Batch? _next;
    private long _number;
    private int _ticksUnderWay;

    /// <summary>Whether no write is in progress or queued.</summary>
    public bool IsIdle => _underWay is null && _next is null;

    /// <summary>Whether entries are queued for a write that has not started yet.</summary>
    public bool HoldsEntries => _next?.Entries.Count > 0;

    /// <summary>Counts one timer tick. Returns the number of ticks since the current write started.</summary>
    public int Tick() => _underWay is null ? 0 : ++_ticksUnderWay;

    public void Add(Ready ready)
    {
        _next ??= new Batch();
        _next.HardState = ready.HardState ?? _next.HardState;
        _next.Add(ready.Entries);
        _next.Messages.AddRange(ready.MessagesAfterPersist);
    }

    /// <summary>Returns the next write to start, or null if a write is in progress or nothing is queued.</summary>
    public ReplicaEffect.Persist? Begin()
    {
        if (_underWay is not null || _next is null)
        {
            return null;
        }

        (_underWay, _next, _ticksUnderWay) = (_next, null, 0);
        return new ReplicaEffect.Persist(++_number, _underWay.HardState, _underWay.Entries);
    }

    /// <summary>
    /// Marks the current write as durable. Returns the position of its last entry, if it had entries, and the messages that were
    /// waiting for the write.
    /// </summary>
    public (LogPosition? Reached, IReadOnlyList<Message> Messages) Complete(long batch)
    {
        InvariantException.Require(_underWay is not null && batch == _number, $"batch {batch} is not under way");
        var done = _underWay!;
        _underWay = null;
        var last = done.Entries.Count == 0 ? null : done.Entries[^1];
        return (last is null ? null : new LogPosition(last.Index, last.Term), done.Messages);
    }

    private sealed class Batch
    {
        public HardState? HardState { get; set; }

        public List<Entry> Entries { get; } = [];

        public List<Message> Messages { get; } = [];

        /// <summary>
        /// Queues entries for the next write. Queued entries that the new entries overwrite are dropped and never written to
        /// disk.
        /// </summary>
        public void Add(IReadOnlyList<Entry> entries)
        {
            if (entries.Count == 0)
            {
                return;
            }

            if (Entries.Count > 0 && entries[0].Index <= Entries[^1].Index)
            {
                var keep = (int)Math.Max(0, entries[0].Index - Entries[0].Index);
                Entries.RemoveRange(keep, Entries.Count - keep);
            }

            Entries.AddRange(entries);
        }
    }
}
