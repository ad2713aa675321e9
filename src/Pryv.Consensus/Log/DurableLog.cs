namespace Pryv.Consensus.Log;

/// <summary>
/// The durable Raft log of one member, which stores entries and hard state in segment files (see DESIGN.md). One thread appends,
/// flushes, compacts and resets; any thread may read. Appended data is durable once <see cref="Flush"/> has returned. After a
/// <see cref="DiskException"/>, the disk contents are unknown, so every later call throws too. The exception is
/// <see cref="NoRoomException"/>, which leaves the log unchanged and allows a retry.
/// </summary>
public sealed class DurableLog : IEntryReader, IDisposable
{
    private readonly Lock _gate = new();
    private readonly LogWriter _writer;
    private LogContents _contents;
    private volatile DiskException? _failure;

    private DurableLog(LogWriter writer, LogContents contents)
    {
        _writer = writer;
        _contents = contents;
    }

    public LogIdentity Identity => Look(contents => contents.Identity);

    /// <summary>The log position and membership configuration just before the first entry.</summary>
    public LogBase Base => Look(contents => contents.Base);

    public HardState HardState => Look(contents => contents.HardState);

    public LogIndex First => Look(contents => contents.Base.Position.Index.Next());

    public LogIndex Last => Look(contents => contents.Last);

    /// <summary>The log's membership configuration entries, in log order. The returned list is immutable.</summary>
    public IReadOnlyList<Entry> Configurations => Look(contents => contents.Configurations);

    public static bool Exists(IDisk disk) => new SegmentFolder(disk).Sequences().Count > 0;

    /// <summary>
    /// Creates an empty log that begins after <paramref name="start"/>. Fails if the folder already contains a log.
    /// </summary>
    public static DurableLog Create(IDisk disk, LogIdentity identity, LogBase start, HardState hardState, LogOptions options)
    {
        var folder = SegmentFolder.Of(disk, options);
        if (folder.Sequences().Count > 0)
        {
            throw new InvalidOperationException("There is a log in the folder already. Open it, or choose an empty folder.");
        }

        folder.DeleteUnfinished();
        AppendRules.RequireHardState(hardState, hardState, start.Position.Index);
        var writer = new LogWriter(folder, options, lastGroup: 0);
        return new DurableLog(writer, new LogContents(writer.BeginLog(identity, 1, start, hardState)));
    }

    /// <summary>
    /// Opens the log in a folder and removes an incomplete last write left by a crash. Throws <see cref="LogDamageException"/>
    /// for any other damage.
    /// </summary>
    public static DurableLog Open(IDisk disk, LogOptions options)
    {
        var folder = SegmentFolder.Of(disk, options);
        var (contents, lastGroup) = new LogRecovery(folder).Run();
        folder.KeepSpare();
        return new DurableLog(new LogWriter(folder, options, lastGroup), contents);
    }

    public Term TermAt(LogIndex index) => Look(contents => contents.TermAt(index));

    public IReadOnlyList<Entry> Read(LogIndex first, LogIndex last, int maxBytes)
    {
        IReadOnlyList<EntryRun> runs;
        lock (_gate)
        {
            ThrowIfFailed();
            runs = _contents.Locate(first, last, maxBytes);
            ForEachSegment(runs, segment => segment.Retain());
        }

        return ReadRuns(runs);
    }

    private List<Entry> ReadRuns(IReadOnlyList<EntryRun> runs)
    {
        try
        {
            var entries = new List<Entry>();
            foreach (var run in runs)
            {
                run.ReadInto(entries);
            }

            return entries;
        }
        finally
        {
            lock (_gate)
            {
                ForEachSegment(runs, segment => segment.Release());
            }
        }
    }

    /// <summary>
    /// Reads the entries after <paramref name="after"/>, like <see cref="Read"/>. Returns null if the log does not contain them.
    /// Safe to call while the log is being truncated or compacted.
    /// </summary>
    public IReadOnlyList<Entry>? TryRead(LogIndex after, LogIndex last, int maxBytes)
    {
        IReadOnlyList<EntryRun> runs;
        lock (_gate)
        {
            ThrowIfFailed();
            if (after < _contents.Base.Position.Index || after >= _contents.Last)
            {
                return null;
            }

            runs = _contents.Locate(after.Next(), last, maxBytes);
            ForEachSegment(runs, segment => segment.Retain());
        }

        return ReadRuns(runs);
    }

    /// <summary>
    /// Appends the hard state and entries atomically: after a crash, either all or none of them are in the log. If the first
    /// entry's index is at or before <see cref="Last"/>, all existing entries from that index on are discarded.
    /// </summary>
    public void Append(HardState? hardState, IReadOnlyList<Entry> entries)
    {
        ThrowIfFailed();
        if (hardState is null && entries.Count == 0)
        {
            return;
        }

        AppendRules.Require(_contents, hardState, entries);
        RememberFailure(() => AppendGroup(hardState, entries));
    }

    /// <summary>Makes all appended data durable. If the flush fails, the log can no longer be used.</summary>
    public void Flush()
    {
        ThrowIfFailed();
        RememberFailure(() => _writer.Flush(_contents.Active));
    }

    /// <summary>
    /// Replaces the log with an empty log that begins after <paramref name="start"/>. A crash leaves either the old log or the
    /// new log.
    /// </summary>
    public void Reset(LogBase start, HardState hardState)
    {
        ThrowIfFailed();
        AppendRules.RequireHardState(HardState, hardState, start.Position.Index);
        RememberFailure(() =>
        {
            var sequence = _contents.Active.Header.Sequence + 1;
            var contents = new LogContents(_writer.BeginLog(Identity, sequence, start, hardState));
            var old = _contents.Segments;
            lock (_gate)
            {
                _contents = contents;
                Drop(old);
            }

            _writer.Delete(old);
        });
    }

    /// <summary>
    /// Deletes the segment files that contain only entries up to <paramref name="index"/>. The segment that is being written is
    /// always kept.
    /// </summary>
    public void CompactTo(LogIndex index)
    {
        ThrowIfFailed();
        RememberFailure(() =>
        {
            IReadOnlyList<Segment> removed;
            lock (_gate)
            {
                removed = _contents.RemoveFirst(_contents.CountUpTo(index));
                Drop(removed);
            }

            _writer.Delete(removed);
        });
    }

    /// <summary>
    /// Gives the log a new identity when the cluster is forcibly recovered. Keeps all entries and appends a configuration entry
    /// with the term of <paramref name="hardState"/>. The change is atomic, and on disk when this method returns.
    /// </summary>
    public void Rebase(LogIdentity identity, HardState hardState, ReadOnlyMemory<byte> configuration)
    {
        ThrowIfFailed();
        RequireNextEpoch(identity);
        Entry[] entries = [new Entry(Last.Next(), hardState.Term, EntryKind.Configuration, configuration)];
        AppendRules.RequireHardState(HardState with { VotedFor = MemberId.None }, hardState, Last);
        AppendRules.Require(_contents, null, entries);
        RememberFailure(() => AppendInNewSegment(SegmentKind.Rebase, identity, hardState, null, entries));
    }

    public void Dispose()
    {
        lock (_gate)
        {
            Drop(_contents.Segments);
        }
    }

    private static void Drop(IReadOnlyList<Segment> segments)
    {
        foreach (var segment in segments)
        {
            segment.Drop();
        }
    }

    private static void ForEachSegment(IReadOnlyList<EntryRun> runs, Action<Segment> action)
    {
        foreach (var run in runs)
        {
            action(run.Segment);
        }
    }

    private void AppendGroup(HardState? hardState, IReadOnlyList<Entry> entries)
    {
        var active = _contents.Active;
        var cutsActive = entries.Count > 0 && entries[0].Index <= active.BaseIndex;
        if (cutsActive || GroupWriter.SizeOf(hardState, entries) > active.Room)
        {
            AppendInNewSegment(SegmentKind.Continue, Identity, _contents.HardState, hardState, entries);
            return;
        }

        _writer.Write(active, hardState, entries);
        TakeIn(null, active.End, hardState, entries);
    }

    private void AppendInNewSegment(
        SegmentKind kind,
        LogIdentity identity,
        HardState inForce,
        HardState? hardState,
        IReadOnlyList<Entry> entries
    )
    {
        var start = _contents.BaseAt(entries.Count > 0 ? entries[0].Index.Previous() : _contents.Last);
        var segment = _writer.Begin(kind, identity, _contents.Active, start, inForce, hardState, entries);
        TakeIn(segment, segment.End, hardState, entries);
    }

    /// <summary>
    /// Adds the entries of a completed write to the in-memory index. The write ends at offset <paramref name="end"/>. If it
    /// started a new segment, that segment is added first.
    /// </summary>
    private void TakeIn(Segment? begun, int end, HardState? hardState, IReadOnlyList<Entry> entries)
    {
        lock (_gate)
        {
            if (begun is not null)
            {
                _contents.Add(begun);
            }

            _contents.HardState = hardState ?? _contents.HardState;
            var offset = end - (int)GroupWriter.SizeOf(null, entries);
            for (var i = 0; i < entries.Count; i++)
            {
                var slot = new Slot(offset, entries[i].Data.Length);
                _contents.Add(entries[i], slot);
                offset = slot.End;
            }
        }
    }

    private void RequireNextEpoch(LogIdentity identity)
    {
        if (identity.Cluster != Identity.Cluster || identity.Epoch <= Identity.Epoch || identity.Member == Identity.Member)
        {
            throw new ArgumentException($"{identity} is not a later epoch and a new member after {Identity}.", nameof(identity));
        }
    }

    private T Look<T>(Func<LogContents, T> question)
    {
        lock (_gate)
        {
            return question(_contents);
        }
    }

    private void RememberFailure(Action change)
    {
        try
        {
            change();
        }
        catch (DiskException failure) when (failure is not NoRoomException)
        {
            _failure = failure;
            throw;
        }
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new DiskException(failure.Message, failure);
        }
    }
}
