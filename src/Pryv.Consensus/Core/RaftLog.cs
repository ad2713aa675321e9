using Pryv.Consensus.Log;

namespace Pryv.Consensus.Core;

/// <summary>
/// The Raft core's view of the log. Recent entries, including all that are not durable yet, are kept in memory. Older entries are
/// read through <see cref="IEntryReader"/>. Also tracks the durable, committed and applied indexes.
/// </summary>
internal sealed class RaftLog
{
    /// <summary>
    /// Committed entries that wait for a slow state machine may use up to this multiple of the cache size. Further entries are
    /// read from disk when needed.
    /// </summary>
    private const int LagFactor = 8;

    /// <summary>
    /// Log entries that every member already has may use only 1/16 of the cache, because long-lived objects slow down garbage
    /// collection.
    /// </summary>
    private const int SettledPart = 16;

    private readonly List<Entry> _recent = [];
    private readonly int _cacheBytes;
    private readonly IEntryReader _stored;
    private LogIndex _recentFirst;
    private long _recentBytes;
    private LogIndex _handedOut;
    private Term _lastTerm;

    public RaftLog(IEntryReader stored, LogPosition start, LogIndex commit, LogIndex applied, int cacheBytes)
    {
        _stored = stored;
        _cacheBytes = cacheBytes;
        Start = start;
        Durable = _stored.Last;
        _handedOut = _stored.Last;
        _recentFirst = _stored.Last.Next();
        Commit = commit;
        Applied = applied;
        _lastTerm = _stored.TermAt(_stored.Last);
        InvariantException.Require(
            applied <= commit && commit <= _stored.Last,
            $"the log ends at {_stored.Last} but {commit} is committed and {applied} applied: entries were lost"
        );
    }

    /// <summary>The index and term just before the first entry of the log.</summary>
    public LogPosition Start { get; private set; }

    public LogIndex Last => _recentFirst + (_recent.Count - 1);

    /// <summary>The total size in bytes of the entries in memory.</summary>
    public long RecentBytes => _recentBytes;

    /// <summary>The index of the last entry that is durable on this member's disk.</summary>
    public LogIndex Durable { get; private set; }

    public LogIndex Commit { get; private set; }

    /// <summary>The index of the last entry that was passed to the state machine.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>
    /// The index and term of the last entry. They are kept in memory, because vote requests must be answered even while a
    /// snapshot replaces the log on disk.
    /// </summary>
    public LogPosition LastPosition => new(Last, _lastTerm);

    /// <summary>Whether any entries have not yet been passed to the caller for writing to disk.</summary>
    public bool HasUnpersisted => Last > _handedOut;

    /// <summary>Returns the term of an entry, or null if the entry is not in the log.</summary>
    public Term? TermAt(LogIndex index)
    {
        if (index == Start.Index)
        {
            return Start.Term;
        }

        if (index < Start.Index || index > Last)
        {
            return null;
        }

        return index >= _recentFirst ? _recent[(int)(index - _recentFirst)].Term : _stored.TermAt(index);
    }

    public bool Matches(LogPosition position) => TermAt(position.Index) == position.Term;

    /// <summary>Appends entries to the log. An entry that overwrites an existing entry must have a different term.</summary>
    public void Append(IReadOnlyList<Entry> entries)
    {
        if (entries.Count == 0)
        {
            return;
        }

        TruncateFrom(entries[0].Index);
        InvariantException.Require(entries[0].Index == Last.Next(), $"entry {entries[0].Index} does not follow {Last}");
        foreach (var entry in entries)
        {
            _recent.Add(entry);
            _recentBytes += entry.Size;
        }

        _lastTerm = entries[^1].Term;
    }

    /// <summary>
    /// Reads entries starting at <paramref name="first"/>, up to <paramref name="maxBytes"/> but at least one entry. Returns an
    /// empty list at the end of the log.
    /// </summary>
    public IReadOnlyList<Entry> Read(LogIndex first, LogIndex last, int maxBytes)
    {
        if (first > last)
        {
            return [];
        }

        if (first < _recentFirst)
        {
            return _stored.Read(first, LogIndex.Min(last, _recentFirst.Previous()), maxBytes);
        }

        var from = (int)(first - _recentFirst);
        var end = from;
        var size = 0L;
        while (end <= last - _recentFirst && (end == from || size + _recent[end].Size <= maxBytes))
        {
            size += _recent[end++].Size;
        }

        return _recent.GetRange(from, end - from);
    }

    /// <summary>Returns the entries that must be written to disk next. Each entry is returned only once.</summary>
    public IReadOnlyList<Entry> TakeUnpersisted()
    {
        var entries = _recent.GetRange((int)(_handedOut.Next() - _recentFirst), (int)(Last - _handedOut));
        _handedOut = Last;
        return entries;
    }

    /// <summary>
    /// Records that the entries up to <paramref name="position"/> are on disk, unless they were overwritten in the meantime.
    /// </summary>
    /// <param name="settled">The log index that all followers have reached.</param>
    public void Persisted(LogPosition position, LogIndex settled)
    {
        if (position.Index > Durable && Matches(position))
        {
            Durable = position.Index;
            Trim(settled);
        }
    }

    public void CommitTo(LogIndex index)
    {
        if (index > Commit)
        {
            InvariantException.Require(index <= Last, $"commit {index} lies past the end of the log at {Last}");
            Commit = index;
        }
    }

    /// <summary>
    /// Returns the next entries to apply, which are committed and on this member's disk. Each entry is returned only once.
    /// </summary>
    public IReadOnlyList<Entry> TakeCommitted(int maxBytes)
    {
        var entries = Read(Applied.Next(), LogIndex.Min(Commit, Durable), maxBytes);
        Applied += entries.Count;
        return entries;
    }

    public bool HasCommitted => LogIndex.Min(Commit, Durable) > Applied;

    /// <summary>Records that the entries up to <paramref name="start"/> were deleted from the log files.</summary>
    public void Compacted(LogPosition start)
    {
        InvariantException.Require(start.Index <= Applied, $"the log was cut at {start.Index}, applied is only {Applied}");
        if (start.Index <= Start.Index)
        {
            return;
        }

        Start = start;
        DropOldest((int)Math.Clamp(start.Index.Next() - _recentFirst, 0, _recent.Count));
    }

    /// <summary>Discards all entries, because a snapshot has replaced them.</summary>
    public void Reset(LogPosition snapshot)
    {
        _recent.Clear();
        _recentBytes = 0;
        _recentFirst = snapshot.Index.Next();
        Start = snapshot;
        _lastTerm = snapshot.Term;
        Durable = _handedOut = Commit = Applied = snapshot.Index;
    }

    /// <summary>
    /// Returns the last position at or before <paramref name="index"/> whose term is at most <paramref name="term"/>. This is the
    /// last position at which the leader's and the follower's logs may match.
    /// </summary>
    public LogPosition LastAtMost(LogIndex index, Term term)
    {
        index = LogIndex.Min(index, Last);
        while (index > Start.Index && TermAt(index) is { } found && found > term)
        {
            index = index.Previous();
        }

        return new LogPosition(index, TermAt(index) ?? Term.Zero);
    }

    private void TruncateFrom(LogIndex index)
    {
        if (index > Last)
        {
            return;
        }

        InvariantException.Require(index > Commit, $"entry {index} is committed and must not be replaced");
        Durable = LogIndex.Min(Durable, index.Previous());
        _handedOut = LogIndex.Min(_handedOut, index.Previous());
        if (index <= _recentFirst)
        {
            _recent.Clear();
            _recentBytes = 0;
            _recentFirst = index;
            return;
        }

        var keep = (int)(index - _recentFirst);
        _recentBytes -= _recent.Skip(keep).Sum(e => (long)e.Size);
        _recent.RemoveRange(keep, _recent.Count - keep);
    }

    private void Trim(LogIndex settled)
    {
        var applied = LogIndex.Min(Durable, Applied);
        TrimWhenTwice(_cacheBytes / SettledPart, LogIndex.Min(applied, settled));
        TrimWhenTwice(_cacheBytes, applied);
        TrimWhenTwice((long)LagFactor * _cacheBytes, LogIndex.Min(Durable, Commit));
    }

    private void TrimWhenTwice(long most, LogIndex until)
    {
        if (_recentBytes > 2 * most)
        {
            TrimTo(most, until);
        }
    }

    private void TrimTo(long most, LogIndex until)
    {
        var drop = 0;
        var bytes = _recentBytes;
        while (drop < _recent.Count && bytes > most && _recentFirst + drop <= until)
        {
            bytes -= _recent[drop++].Size;
        }

        DropOldest(drop);
    }

    private void DropOldest(int count)
    {
        for (var i = 0; i < count; i++)
        {
            _recentBytes -= _recent[i].Size;
        }

        _recent.RemoveRange(0, count);
        _recentFirst += count;
    }
}
