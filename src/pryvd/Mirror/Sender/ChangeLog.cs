using Pryvd.Mirror.Changes;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Wire;

namespace Pryvd.Mirror.Sender;

/// <param name="Path">The file of the log. Without one, the log ends with the process.</param>
/// <param name="After">The sender that the cluster has last recorded. A log that ends with another one has missed changes.</param>
internal sealed record ChangeLogOptions(string? Path, long After, long PeriodMs)
{
    public const long DefaultPeriodMs = 30_000;
}

/// <summary>
/// Records which content and folders are about to change, so that a catch-up reads only that, even after a power cut. A period is needed until
/// both the disk and the standby have flushed its changes.
/// </summary>
internal sealed class ChangeLog
{
    private const int TickMs = 500;

    /// <summary>Guards the history. It is never held during I/O, so a change whose record exists does not wait for the disk.</summary>
    private readonly Lock _gate = new();

    /// <summary>Held while the file is written. Taken before <see cref="_gate"/>.</summary>
    private readonly Lock _writing = new();

    private readonly Descriptor _root;
    private readonly Outbox _outbox;
    private readonly ChangeLogFile? _file;
    private readonly ChangeHistory _history;
    private readonly long _periodNs;
    private readonly ManualResetEventSlim _closed = new(initialState: false, spinCount: 0);
    private List<IntentRecord> _unwritten = [];
    private long _flushedIntents;

    /// <summary>The number of records that must be flushed before any change.</summary>
    private long _requiredIntents;

    private bool _hasFlushedDisk;

    /// <summary>That of the running catch-up.</summary>
    private ContentFilter? _filter;

    /// <summary>Whether an earlier catch-up has left out a folder.</summary>
    private bool _hasSkipped;

    /// <summary>Set after a failure of the disk. No file is kept from then on.</summary>
    private volatile bool _isDistrusted;

    public ChangeLog(Descriptor root, Outbox outbox, ChangeLogOptions options)
    {
        (_root, _outbox, _periodNs) = (root, outbox, options.PeriodMs * 1_000_000);
        _file = options.Path is null ? null : new ChangeLogFile(options.Path, root);
        _history = _file?.Read() is { } stored && stored.Stream == options.After ? stored : new ChangeHistory();
        var now = ChangeLogFile.Now;
        _history.Begin(outbox.Stream, now, now + _periodNs);
        Store();
    }

    /// <inheritdoc cref="StreamPlace.Intents"/>
    public long Intents => Volatile.Read(ref _flushedIntents);

    /// <summary>Whether files may have changed behind the mount, in folders that no record names.</summary>
    public bool HasUncheckedGaps => _history.Unchecked.HasGaps;

    private Period Current => _history.Periods[^1];

    /// <summary>Begins a change, which must be queued before the result is disposed.</summary>
    public Intent Begin()
    {
        Period period;
        long required;
        lock (_gate)
        {
            if (_closed.IsSet)
            {
                throw new PosixException(Errno.NotConnected, "change");
            }

            RotateIfDue();
            (period, required) = (Current, _requiredIntents);
            period.Running++;
            period.IsUsed = true;
        }

        var intent = new Intent(this, period);
        try
        {
            Flush(required);
            return intent;
        }
        catch
        {
            intent.Dispose();
            throw;
        }
    }

    /// <summary>Returns the changes since a standby's state, including all until <see cref="EndWatch"/>, or null if they are unknown.</summary>
    /// <param name="place">Null for a former home, which knows its own changes since this tree's promotion.</param>
    public ContentFilter? Watch(StreamPlace? place)
    {
        using var gate = _gate.EnterScope();
        var changes = place is { } known ? _history.Since(known, running: _outbox.Stream) : _history.SinceOrigin();
        return _filter = changes is null ? null : new ContentFilter(this, changes, _gate);
    }

    public void EndWatch()
    {
        using var gate = _gate.EnterScope();
        (_hasSkipped, _filter) = (_hasSkipped || _filter?.HasSkipped == true, null);
    }

    /// <summary>Makes catch-ups look into every folder, until a standby has all changes so far.</summary>
    /// <param name="restarts">Whether the standby needs a new catch-up.</param>
    public void RequireAllFolders(bool restarts, string reason)
    {
        lock (_gate)
        {
            Add(Current, ChangeSet.AllFolders, 0, long.MaxValue);
            Current.IsUsed = true;
        }

        if (restarts)
        {
            _outbox.Interrupt(reason);
        }
    }

    /// <summary>Returns whether a file was changed while no sender ran, and makes sure that a catch-up finds it.</summary>
    /// <param name="isInRoot">Every catch-up compares the root and its entries, where a promotion changes the marker.</param>
    public bool CheckForGap(FileStatus status, bool isInRoot)
    {
        using var gate = _gate.EnterScope();
        if (_history.Unchecked.IsChangedInGap(status) && (!isInRoot || status.Type == FileType.Folder))
        {
            // The standby's position may be beyond the period of the gap by now.
            Current.Changes.AddGaps(_history.Unchecked);
            EndGapCheck();
            RequireAllFolders(_hasSkipped || _filter?.HasSkipped == true, "files were changed behind the mount");
        }

        return _history.Periods.Exists(period => period.Changes.IsChangedInGap(status));
    }

    public void EndGapCheck()
    {
        using var gate = _gate.EnterScope();
        _history.Unchecked = new ChangeSet(bornFrom: long.MaxValue);
    }

    /// <summary>Returns the state at which this tree was promoted, or null if that is no longer known.</summary>
    public StreamPlace? FindOrigin()
    {
        using var gate = _gate.EnterScope();
        return _history.Origin;
    }

    /// <summary>A standby may get what was written before this process started, so a power cut must not take that from this disk.</summary>
    public void FlushEarlierWrites()
    {
        if (_file is not null && !_hasFlushedDisk)
        {
            _root.FlushDisk();
            _hasFlushedDisk = true;
        }
    }

    /// <summary>Ends periods until the log is closed. An idle sender writes nothing.</summary>
    public void Run()
    {
        while (!_closed.Wait(TickMs))
        {
            List<Period> finished;
            lock (_gate)
            {
                if (Current.IsUsed && !_closed.IsSet)
                {
                    RotateIfDue();
                }

                finished = [.. OpenPeriods().TakeWhile(period => period != Current && period.Running == 0)];
            }

            if (finished.Count > 0)
            {
                End(finished, _outbox.End);
            }
        }
    }

    /// <summary>Refuses further changes, and waits for those that are under way.</summary>
    public void StopChanges()
    {
        lock (_gate)
        {
            _closed.Set();
        }

        SpinWait.SpinUntil(() =>
        {
            using var gate = _gate.EnterScope();
            return OpenPeriods().All(period => period.Running == 0);
        });
    }

    /// <summary>Records that the disk has the whole stream. Call <see cref="StopChanges"/> first.</summary>
    /// <param name="mountedUntil">From this time on, programs may have reached the folder without the mount.</param>
    public void Close(long position, long mountedUntil)
    {
        List<Period> open;
        lock (_gate)
        {
            Current.Deadline = mountedUntil;
            open = [.. OpenPeriods()];
        }

        End(open, position);
    }

    private IEnumerable<Period> OpenPeriods() =>
        _history.Periods.Where(period => period.Stream == _outbox.Stream && period.End is null);

    private void RotateIfDue()
    {
        var now = ChangeLogFile.Now;
        var isSetBack = now < Current.Changes.BornFrom;
        if (isSetBack || now >= Current.Deadline || Current.Changes.Count >= ChangeHistory.MaxEntries / 4)
        {
            _history.Begin(_outbox.Stream, now, now + _periodNs);
            _filter?.Changes.Add(Current.Changes);
            _unwritten.Add(new IntentRecord(Key: 0, now, now + _periodNs));

            // Otherwise this record may wait for the next one, because the previous period covers all files that are born later.
            _requiredIntents = isSetBack ? Current.Intents : _requiredIntents;
        }
    }

    private void End(List<Period> periods, long position)
    {
        try
        {
            if (_file is not null)
            {
                _root.FlushDisk();
            }
        }
        catch (PosixException failure)
        {
            // The kernel has dropped what it could not write, and may report no further error.
            MirrorLog.Write($"The disk could not be flushed, so a restart compares all files: {failure.Message}.");
            _isDistrusted = true;
        }

        lock (_gate)
        {
            periods.ForEach(period => period.End ??= position);
        }

        try
        {
            Store();
        }
        catch (PosixException failure)
        {
            MirrorLog.Write($"The record of changes can be neither stored nor deleted: {failure.Message}.");
            _isDistrusted = true;
        }
    }

    private void Store()
    {
        using var writing = _writing.EnterScope();
        var confirmed = _outbox.Confirmed;
        ByteWriter? content;
        long intents;
        lock (_gate)
        {
            _history.Trim(_outbox.Stream, confirmed);
            (content, intents, _unwritten) = (_file?.Encode(_history), Current.Intents, []);
        }

        if (_isDistrusted)
        {
            _file?.Delete();
        }
        else
        {
            _file?.Write(content!);
        }

        Volatile.Write(ref _flushedIntents, intents);
    }

    /// <summary>Returns the number of records that must be flushed before the change.</summary>
    private long Add(Period period, ulong key, long start, long end)
    {
        using var gate = _gate.EnterScope();
        var ranges = period.Changes.Find(key);
        if (ranges?.Covers(start, end) != true)
        {
            ranges = period.Changes.Add(key, start, end);
            ranges.Intent = ++Current.Intents;
            _unwritten.Add(new IntentRecord(key, start, end));
            _filter?.Changes.Add(key, start, end);
        }

        return ranges.Intent;
    }

    /// <summary>One flush covers the records of all threads that have waited for it.</summary>
    private void Flush(long needed)
    {
        if (Intents >= needed)
        {
            return;
        }

        using var writing = _writing.EnterScope();
        List<IntentRecord> records;
        long intents;
        lock (_gate)
        {
            if (Intents >= needed)
            {
                return;
            }

            (records, intents, _unwritten) = (_unwritten, Current.Intents, []);
        }

        try
        {
            if (_isDistrusted)
            {
                _file?.Delete();
            }

            _file?.Append(records);
        }
        catch (PosixException)
        {
            // The file exists without these records, so no change may go ahead until it is deleted.
            _isDistrusted = true;
            throw;
        }

        Volatile.Write(ref _flushedIntents, intents);
    }

    private bool IsRecorded(Period period, ulong key, long start, long end)
    {
        using var gate = _gate.EnterScope();
        return period.Changes.Find(key) is { } ranges && ranges.Covers(start, end) && ranges.Intent <= Intents;
    }

    /// <summary>One change that is under way. Its methods are called before the disk is changed, and return when the records are on it.</summary>
    internal readonly struct Intent(ChangeLog log, Period period) : IDisposable
    {
        public long PeriodStart => period.Changes.BornFrom;

        public bool IsCurrent
        {
            get
            {
                using var gate = log._gate.EnterScope();
                return period == log.Current;
            }
        }

        /// <summary>Announces the first change of a file in this period.</summary>
        /// <param name="folders">The folders that lead to the file, without the root. A folder is among its own.</param>
        public void ChangeFirst(Node node, in FileStatus status, List<Node> folders, bool hasUnknownNames, long start, long end)
        {
            var needed = hasUnknownNames ? AddAll(ChangeSet.AllFolders) : 0;
            foreach (var folder in folders)
            {
                needed = IsOld(folder) ? Math.Max(needed, AddAll(folder.Id.Inode)) : needed;
            }

            // This change overwrites the time that shows a change behind the mount.
            var isRoot = node.Kind.IsFolder && folders.Count == 0;
            if (!isRoot && log.CheckForGap(status, isInRoot: folders.Count == 0))
            {
                needed = Math.Max(needed, AddAll(node.Id.Inode));
            }

            log.Flush(start < end && IsOld(node) ? Math.Max(needed, AddRange(node, status.Size, start, end)) : needed);
        }

        /// <summary>Announces a further change. One of the metadata has an empty range, and needs no record.</summary>
        public void Change(Node node, Descriptor file, long start, long end)
        {
            if (start < end && IsOld(node) && !log.IsRecorded(period, node.Id.Inode, start, end))
            {
                log.Flush(AddRange(node, file.Stat().Size, start, end));
            }
        }

        /// <summary>Called after a file was created, and before it gets data. The clock may have been set back.</summary>
        public void Create(Node node)
        {
            log.Flush(IsOld(node) ? AddAll(node.Id.Inode) : 0);
            node.AnnouncedIn = PeriodStart;
        }

        /// <summary>Announces a further or a new name of a file.</summary>
        public void Name(Node node, string path) =>
            log.Flush(node.Kind.IsFolder || IsOld(node) ? AddAll(ChangeSet.KeyOf(path)) : 0);

        public void Dispose()
        {
            using var gate = log._gate.EnterScope();
            period.Running--;
        }

        private bool IsOld(Node node) => node.BornNs < PeriodStart;

        private long AddAll(ulong key) => log.Add(period, key, 0, long.MaxValue);

        /// <summary>One record covers all appends.</summary>
        private long AddRange(Node node, long size, long start, long end) =>
            log.Add(period, node.Id.Inode, start, end > size ? long.MaxValue : end);
    }
}
