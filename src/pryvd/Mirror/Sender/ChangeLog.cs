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
/// Records which content is about to change, so that a catch-up reads only that, even after a power cut. A period is needed until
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

    /// <inheritdoc cref="ChangeHistory.Since"/>
    public ChangeSet? Since(StreamPlace place)
    {
        using var gate = _gate.EnterScope();
        return _history.Since(place, running: _outbox.Stream);
    }

    /// <summary>Returns the state at which this tree was promoted, or null if that is no longer known.</summary>
    public StreamPlace? FindOrigin()
    {
        using var gate = _gate.EnterScope();
        return _history.Origin;
    }

    public ChangeSet? SinceOrigin()
    {
        using var gate = _gate.EnterScope();
        return _history.Origin is null ? null : _history.SinceOrigin();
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

    /// <summary>Returns when the record is on the disk.</summary>
    private void Record(Period period, ulong key, long start, long end)
    {
        long needed;
        lock (_gate)
        {
            var ranges = period.Changes.Find(key);
            if (ranges?.Covers(start, end) != true)
            {
                ranges = period.Changes.Add(key, start, end);
                ranges.Intent = ++Current.Intents;
                _unwritten.Add(new IntentRecord(key, start, end));
            }

            needed = ranges.Intent;
        }

        Flush(needed);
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

    private void RecordChange(Period period, Node node, Descriptor file, long start, long end)
    {
        bool hasGaps;
        lock (_gate)
        {
            var ranges = period.Changes.Find(node.Id.Inode);
            if (start < end && ranges?.Covers(start, end) == true && ranges.Intent <= Intents)
            {
                return;
            }

            hasGaps = _history.Periods.Exists(other => other.Changes.HasGaps);
        }

        if (start >= end && !hasGaps)
        {
            return;
        }

        // This change overwrites the time that shows a change behind the mount.
        var status = file.Stat();
        if (hasGaps && IsChangedInGap(status))
        {
            node.WasChangedBehindMount = true;
            Record(period, node.Id.Inode, 0, long.MaxValue);
        }
        else if (start < end)
        {
            // One record covers all appends.
            Record(period, node.Id.Inode, start, end > status.Size ? long.MaxValue : end);
        }
    }

    private bool IsChangedInGap(FileStatus status)
    {
        using var gate = _gate.EnterScope();
        return _history.Periods.Exists(period => period.Changes.IsChangedInGap(status));
    }

    /// <summary>One change that is under way. Its methods are called before the disk is changed.</summary>
    internal readonly struct Intent(ChangeLog log, Period period) : IDisposable
    {
        /// <summary>An empty range stands for a change of the metadata.</summary>
        public void Change(Node node, Descriptor file, long start, long end)
        {
            if (IsOldFile(node))
            {
                log.RecordChange(period, node, file, start, end);
            }
        }

        /// <summary>Called after a file was created, and before it gets data. The clock may have been set back.</summary>
        public void Create(Node node)
        {
            if (IsOldFile(node))
            {
                log.Record(period, node.Id.Inode, 0, long.MaxValue);
            }
        }

        /// <summary>Announces a further or a new name of a file.</summary>
        public void Name(Node node, Descriptor file, string path)
        {
            Change(node, file, 0, 0);
            if (node.Kind.IsFolder || IsOldFile(node))
            {
                log.Record(period, ChangeSet.KeyOf(path), 0, long.MaxValue);
            }
        }

        public void Dispose()
        {
            using var gate = log._gate.EnterScope();
            period.Running--;
        }

        private bool IsOldFile(Node node) => node.Kind.IsRegular && node.BornNs < period.Changes.BornFrom;
    }
}
