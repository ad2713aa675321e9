using Microsoft.Data.Sqlite;
using Pryv.Consensus;
using Pryvd.Hosting;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>The only writer of the database file. Writes rows in transactions and runs checkpoints. Thread-safe.</summary>
internal sealed class StateWriter : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Lock _checkpointing = new();
    private readonly Database _writer;
    private readonly Database _checkpointer;
    private readonly StoreOptions _options;
    private readonly RowWriter _rows;
    private readonly Statement _begin;
    private readonly Statement _commit;
    private readonly Statement _writeApplied;
    private AppliedRow _applied;
    private long _checkpointAt;

    /// <summary>Creates the writer, which takes ownership of both connections.</summary>
    public StateWriter(Database writer, Database checkpointer, AppliedRow applied, StoreOptions options)
    {
        (_writer, _checkpointer, _applied, _options) = (writer, checkpointer, applied, options);
        _rows = new RowWriter(_writer);
        _begin = _writer.Prepare("BEGIN IMMEDIATE");
        _commit = _writer.Prepare("COMMIT");
        _writeApplied = AppliedRow.PrepareWrite(_writer);
        _checkpointAt = _options.CheckpointBytes;

        // The first write after a checkpoint then truncates the file, so that its size tells when the next checkpoint is due.
        _writer.Execute(FormattableString.Invariant($"PRAGMA journal_size_limit = {_options.CheckpointBytes}"));
    }

    /// <summary>The digest of the rows on disk.</summary>
    public StateDigest Digest
    {
        get
        {
            lock (_gate)
            {
                return new StateDigest(_applied.StoreProgress.Position.Index, _applied.Digest.ToString());
            }
        }
    }

    /// <summary>
    /// The log index up to which rows are known to be flushed to the main database file, and not only to SQLite's write-ahead
    /// log.
    /// </summary>
    private LogIndex Checkpointed { get; set; }

    /// <summary>Writes the rows and their log position in one transaction, and commits it.</summary>
    /// <returns>False if the disk is full. Nothing was written, and the same rows may be retried later.</returns>
    public bool TryWrite(PendingRows rows)
    {
        try
        {
            PacedWrites.With(DiskReserve.Urgency.CanWait, () => Write(rows));
            return true;
        }
        catch (SqliteException full) when (Database.IsFull(full))
        {
            lock (_gate)
            {
                _writer.RollBack();
            }

            // Run a checkpoint so that the retry can reuse space in the write-ahead log.
            Checkpoint();
            return false;
        }
        catch (SqliteException failure)
        {
            // Add the file name and operation here, not in the caller. Another thread that waits for these rows may be the first
            // to report the error and stop the daemon.
            throw StoreException.Failed(_writer.Path, "writing rows", failure);
        }
    }

    private LogIndex Write(PendingRows rows)
    {
        lock (_gate)
        {
            _begin.Run();
            _options.AfterWrite?.Invoke(WriteStep.Started);
            var applied = new AppliedRow(rows.StoreProgress!, _rows.Write(rows, _applied.Digest));
            applied.Write(_writeApplied);
            _options.AfterWrite?.Invoke(WriteStep.RowsWritten);
            _commit.Run();
            _applied = applied;
            _options.AfterWrite?.Invoke(WriteStep.Committed);
        }

        BoundJournal();
        return rows.StoreProgress!.Position.Index;
    }

    /// <summary>
    /// Copies the write-ahead log into the database file and flushes both, unless a reader still needs the old pages. Writes are
    /// blocked only while the last pages are copied. SQLite reports any flush failure.
    /// </summary>
    /// <returns>The log index up to which the database file is durable. On a full disk the index may be unchanged.</returns>
    public LogIndex Checkpoint()
    {
        try
        {
            return PacedWrites.With(DiskReserve.Urgency.CanWait, MoveJournal);
        }
        catch (SqliteException full) when (Database.IsFull(full))
        {
            lock (_gate)
            {
                return Checkpointed;
            }
        }
    }

    private LogIndex MoveJournal()
    {
        lock (_checkpointing)
        {
            _checkpointer.Checkpoint(raw.SQLITE_CHECKPOINT_PASSIVE);
            lock (_gate)
            {
                if (_checkpointer.Checkpoint(raw.SQLITE_CHECKPOINT_FULL))
                {
                    Checkpointed = _applied.StoreProgress.Position.Index;
                    _options.AfterWrite?.Invoke(WriteStep.Checkpointed);
                }

                return Checkpointed;
            }
        }
    }

    /// <summary>The digest as computed from all rows.</summary>
    public StateDigest RecomputeDigest()
    {
        lock (_gate)
        {
            return new StateDigest(_applied.StoreProgress.Position.Index, DigestCheck.Recompute(_writer).ToString());
        }
    }

    public void Dispose()
    {
        _checkpointer.Dispose();
        _writer.Dispose();
    }

    /// <summary>
    /// Limits the size of the write-ahead log by running a checkpoint even if no caller requests one. If a reader blocks the
    /// checkpoint, it is retried later.
    /// </summary>
    private void BoundJournal()
    {
        // A small transaction writes whole pages, so the file can be a hundred times larger than its rows.
        var bytes = new FileInfo($"{_writer.Path}-wal").Length;
        if (bytes <= _options.CheckpointBytes)
        {
            _checkpointAt = _options.CheckpointBytes;
        }
        else if (bytes > _checkpointAt)
        {
            Checkpoint();
            _checkpointAt = bytes + (_options.CheckpointBytes / 4);
        }
    }
}
