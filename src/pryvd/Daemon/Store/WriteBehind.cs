using System.Diagnostics;
using System.Text;
using Pryv.Consensus;
using Pryv.Consensus.Runner;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// Buffers the rows of applied log entries. A background thread writes the rows to disk, many entries per transaction. A crash
/// loses nothing, because the entries are still in the Raft log and are applied again.
/// </summary>
internal sealed class WriteBehind : IDisposable
{
    private static readonly TimeSpan DiskFullRetryDelay = TimeSpan.FromSeconds(1);

    private readonly object _gate = new();
    private readonly Func<PendingRows, bool> _write;
    private readonly Action<Exception> _onFailure;
    private readonly StoreOptions _options;
    private readonly Thread _thread;
    private PendingRows _open = new();
    private PendingRows? _inFlight;
    private IReadOnlyDictionary<byte[], RowChange> _lastRequests = new PendingRows().ForTable(Tables.Requests);
    private LogIndex _lastFrom;
    private LogIndex _written;
    private long _added;
    private long _taken;
    private long _done;
    private long _wanted;
    private long _openedAt;
    private long _addedAt;
    private Exception? _failure;
    private bool _isFull;
    private bool _stopWaitingForSpace;
    private bool _stopped;

    /// <summary>Starts the writer thread.</summary>
    /// <param name="written">The log index up to which rows are already on disk.</param>
    /// <param name="options">Limits how many rows are buffered, and for how long.</param>
    /// <param name="write">Writes rows in one transaction. Returns false if the disk is full, and is then retried.</param>
    /// <param name="onFailure">Called if a write fails. Nothing is written after that.</param>
    public WriteBehind(LogIndex written, StoreOptions options, Func<PendingRows, bool> write, Action<Exception> onFailure)
    {
        (_written, _lastFrom, _options, _write, _onFailure) = (written, written, options, write, onFailure);
        _thread = BackgroundThread.Start("state-writer", Run);
    }

    /// <summary>The log index up to which rows are on disk.</summary>
    public LogIndex Written
    {
        get
        {
            lock (_gate)
            {
                return _written;
            }
        }
    }

    /// <summary>Adds the row changes of one log entry, if it has any. Blocks while the buffer is full.</summary>
    public void Add(RowChanges? changes, StoreProgress progress)
    {
        lock (_gate)
        {
            while (
                _failure is null
                && _inFlight is not null
                && _open.Bytes >= _options.MaxPendingBytes
                && !(_isFull && _stopWaitingForSpace)
            )
            {
                Monitor.Wait(_gate);
            }

            ThrowIfFailed();
            var isFirst = _open.StoreProgress is null;
            _open.Add(changes, progress);
            _added++;
            _addedAt = Stopwatch.GetTimestamp();
            _openedAt = isFirst ? _addedAt : _openedAt;

            if (isFirst || _open.Bytes >= _options.MaxPendingBytes)
            {
                Monitor.PulseAll(_gate);
            }
        }
    }

    /// <summary>Waits until all previously added rows are on disk.</summary>
    /// <param name="waitIfDiskFull">Keep waiting while the disk is full, which may last until an operator intervenes.</param>
    /// <exception cref="TimeoutException">The disk is full.</exception>
    public void Flush(bool waitIfDiskFull)
    {
        if (!TryFlush(waitIfDiskFull))
        {
            throw new TimeoutException(
                "The disk of this node is full, and the requested data cannot be read until pending writes reach the "
                    + "disk. Free some space, or use another node."
            );
        }
    }

    /// <summary>Like <see cref="Flush"/>, but returns false if the disk is full.</summary>
    public bool TryFlush(bool waitIfDiskFull = false)
    {
        lock (_gate)
        {
            var upTo = _wanted = _added;
            Monitor.PulseAll(_gate);
            while (_failure is null && _done < upTo && (!_isFull || (waitIfDiskFull && !_stopWaitingForSpace)))
            {
                Monitor.Wait(_gate);
            }

            ThrowIfFailed();
            return _done >= upTo;
        }
    }

    /// <summary>
    /// Looks up the stored reply to a request in memory. Returns false if the caller must check the disk instead. All recent
    /// replies are in memory, so a recently created request id never needs a disk lookup.
    /// </summary>
    /// <param name="found">The stored reply, or null if there is none.</param>
    public bool TryFindReply(Model.RequestId id, string key, out string? found)
    {
        found = null;
        var bytes = Encoding.UTF8.GetBytes(key);
        lock (_gate)
        {
            return IsIn(_open.ForTable(Tables.Requests), bytes, ref found)
                || (
                    _inFlight is { } inFlight
                    && id.CreatedAt <= inFlight.StoreProgress!.Position.Index
                    && IsIn(inFlight.ForTable(Tables.Requests), bytes, ref found)
                )
                || (id.CreatedAt <= _written && IsIn(_lastRequests, bytes, ref found))
                || id.CreatedAt > _lastFrom;
        }
    }

    /// <summary>Looks up a row among the pending writes. Returns false if the key has no pending change.</summary>
    /// <param name="found">The row's value, or null if the row is being deleted.</param>
    public bool TryFind(Table table, string key, out string? found)
    {
        found = null;
        var bytes = Encoding.UTF8.GetBytes(key);
        lock (_gate)
        {
            return IsIn(_open.ForTable(table), bytes, ref found)
                || (_inFlight is { } inFlight && IsIn(inFlight.ForTable(table), bytes, ref found));
        }
    }

    /// <summary>
    /// Stops all waiting for free disk space, because the node is shutting down. The next start replays the unwritten rows from
    /// the log.
    /// </summary>
    public void StopWaitingForSpace()
    {
        lock (_gate)
        {
            _stopWaitingForSpace = true;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Writes the pending rows, unless a write has failed or the disk is full, and stops the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopped = _stopWaitingForSpace = true;
            Monitor.PulseAll(_gate);
        }

        _thread.Join();
    }

    /// <summary>Stops without writing the pending rows, because this state is being replaced.</summary>
    public void Abandon()
    {
        lock (_gate)
        {
            _open = new PendingRows();
            _done = _added;
        }

        Dispose();
    }

    private static bool IsIn(IReadOnlyDictionary<byte[], RowChange> rows, byte[] key, ref string? found)
    {
        if (!rows.TryGetValue(key, out var row))
        {
            return false;
        }

        found = row.IsDeleted ? null : Encoding.UTF8.GetString(row.Value);
        return true;
    }

    private void Run()
    {
        while (Next() is { } rows)
        {
            try
            {
                while (!_write(rows))
                {
                    if (!WaitForFreeSpace())
                    {
                        return;
                    }
                }
            }
            catch (Exception failure)
            {
                Fail(failure);
                return;
            }

            Done(rows);
        }
    }

    /// <summary>Waits until a batch is large or old enough to write. Returns null when stopped.</summary>
    private PendingRows? Next()
    {
        lock (_gate)
        {
            while (!_stopped && !IsDue(out var remaining))
            {
                Monitor.Wait(_gate, remaining);
            }

            if (_open.StoreProgress is null)
            {
                return null;
            }

            (_inFlight, _open, _taken) = (_open, new PendingRows(), _added);
            Monitor.PulseAll(_gate);
            return _inFlight;
        }
    }

    private bool IsDue(out TimeSpan remaining)
    {
        remaining = Timeout.InfiniteTimeSpan;
        if (_open.StoreProgress is null)
        {
            return false;
        }

        var (open, quiet) = (
            _options.MaxWriteDelay - Stopwatch.GetElapsedTime(_openedAt),
            _options.IdleWriteDelay - Stopwatch.GetElapsedTime(_addedAt)
        );
        remaining = open < quiet ? open : quiet;
        return remaining <= TimeSpan.Zero || _open.Bytes >= _options.MaxPendingBytes || _wanted > _taken;
    }

    /// <summary>
    /// Waits before retrying a write on a full disk. Returns false if the node is stopping. During the wait, flushes fail, but
    /// log entries are still applied in memory until the buffer is full. Nothing is lost, because the Raft log retains those
    /// entries.
    /// </summary>
    private bool WaitForFreeSpace()
    {
        lock (_gate)
        {
            _isFull = true;
            Monitor.PulseAll(_gate);
            var from = Stopwatch.GetTimestamp();
            while (!_stopWaitingForSpace && DiskFullRetryDelay - Stopwatch.GetElapsedTime(from) is { Ticks: > 0 } remaining)
            {
                Monitor.Wait(_gate, remaining);
            }

            _isFull = _stopWaitingForSpace;
            return !_stopWaitingForSpace;
        }
    }

    private void Done(PendingRows rows)
    {
        lock (_gate)
        {
            (_lastFrom, _lastRequests, _inFlight) = (_written, rows.ForTable(Tables.Requests), null);
            (_written, _done) = (rows.StoreProgress!.Position.Index, Math.Max(_done, _taken));
            Monitor.PulseAll(_gate);
        }
    }

    private void Fail(Exception failure)
    {
        lock (_gate)
        {
            _failure = failure;
            Monitor.PulseAll(_gate);
        }

        _onFailure(failure);
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw new StoreException(failure.Message, failure);
        }
    }
}
