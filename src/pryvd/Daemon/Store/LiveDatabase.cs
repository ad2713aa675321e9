using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// The active state database, as named in the CURRENT file. Holds the in-memory state and writes changed rows to disk in the
/// background. Only one thread at a time may apply entries.
/// </summary>
internal sealed class LiveDatabase : IDisposable
{
    private readonly StateWriter _writer;
    private readonly WriteBehind _pending;
    private readonly Database _reader;
    private readonly StoredRecords _records;
    private readonly CommandApplier _applier;
    private readonly List<Exception> _faults = [];

    private LiveDatabase(
        string path,
        StateWriter writer,
        Database reader,
        PublishedState published,
        StoreOptions options,
        Action<Exception> onFailure
    )
    {
        (Path, _writer, _reader, Published) = (path, writer, reader, published);
        _applier = new CommandApplier(options.ReplyRetentionEntries);
        _pending = new WriteBehind(published.StoreProgress.Position.Index, options, _writer.TryWrite, onFailure);
        _records = new StoredRecords(_reader, _pending, published.StoreProgress.EventCount);
    }

    public string Path { get; }

    public PublishedState Published { get; private set; }

    /// <summary>Opens the database.</summary>
    /// <param name="onFailure">Called on the store's writer thread if rows could not be written.</param>
    public static LiveDatabase Open(string path, StoreOptions options, Action<Exception> onFailure)
    {
        var opened = new List<Database>();
        try
        {
            var writer = Track(opened, OpenForWriting(path));
            Schema.Check(writer);
            Schema.AddTables(writer);
            var applied = AppliedRow.Read(writer);
            var published = Load(writer, applied.StoreProgress);
            var checkpointer = Track(opened, OpenForWriting(path));
            // Limit how long a FULL checkpoint waits for readers of old pages, because row writes are blocked during that wait.
            checkpointer.Execute("PRAGMA busy_timeout = 100");
            var reader = Track(opened, Database.Open(path, DatabaseMode.ReadWrite));
            reader.Execute(ReadPool.Settings);
            return new LiveDatabase(
                path,
                new StateWriter(writer, checkpointer, applied, options),
                reader,
                published,
                options,
                onFailure
            );
        }
        catch
        {
            opened.ForEach(database => database.Dispose());
            throw;
        }
    }

    /// <summary>Creates an empty database and closes it.</summary>
    public static void Create(string path)
    {
        using var database = OpenForWriting(path);
        database.Execute("BEGIN");
        Schema.Create(database);
        database.Execute("COMMIT");
    }

    /// <summary>
    /// Applies log entries to the in-memory state. The database rows that they change are written to disk asynchronously.
    /// </summary>
    public BatchResult Apply(IReadOnlyList<Entry> entries)
    {
        var replies = new List<CommandReply?>(entries.Count);
        _faults.Clear();
        var next = Published;
        NewerCommand? stopped = null;
        foreach (var entry in entries)
        {
            next = Apply(next, entry, replies, out stopped);
            if (stopped is not null)
            {
                break;
            }
        }

        Published = next with { Events = next.Events.After(_pending.Written) };
        return new BatchResult(replies, stopped, [.. _faults]);
    }

    /// <summary>Records a Raft configuration that is not in any log entry.</summary>
    public void SetInitialConfiguration(ReadOnlyMemory<byte> configuration)
    {
        var progress = Published.StoreProgress with { Configuration = configuration };
        _pending.Add(null, progress);
        Published = Published with { StoreProgress = progress };
    }

    /// <inheritdoc cref="WriteBehind.TryFind"/>
    public bool TryFind(Table table, string key, out string? found) => _pending.TryFind(table, key, out found);

    /// <summary>Stops all waiting for free disk space, because the node is shutting down.</summary>
    public void StopWaitingForSpace() => _pending.StopWaitingForSpace();

    /// <inheritdoc cref="WriteBehind.Flush"/>
    public void Flush(bool waitIfDiskFull = false) => _pending.Flush(waitIfDiskFull);

    /// <inheritdoc cref="WriteBehind.TryFlush"/>
    public bool TryFlush() => _pending.TryFlush();

    /// <summary>
    /// Like <see cref="Flush"/>, but also makes the rows durable in the database file. Returns the log index up to which rows are
    /// durable. On a full disk, that index may be lower than the applied index.
    /// </summary>
    public LogIndex Checkpoint()
    {
        _pending.TryFlush();
        return _writer.Checkpoint();
    }

    /// <summary>Returns a digest of the state that includes at least all log entries applied before the call.</summary>
    public StateDigest Digest()
    {
        Flush();
        return _writer.Digest;
    }

    public StateDigest RecomputeDigest()
    {
        Flush();
        return _writer.RecomputeDigest();
    }

    /// <summary>Closes the database and discards the rows that are not on disk yet.</summary>
    public void Abandon()
    {
        _pending.Abandon();
        Close();
    }

    public void Dispose()
    {
        _pending.Dispose();
        Close();
    }

    private static Database Track(List<Database> opened, Database database)
    {
        opened.Add(database);
        return database;
    }

    private static Database OpenForWriting(string path)
    {
        var database = Database.Open(path, DatabaseMode.Create);
        database.Execute(
            """
            PRAGMA page_size = 8192; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA wal_autocheckpoint = 0; PRAGMA busy_timeout = 5000;
            PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON
            """
        );
        return database;
    }

    private static PublishedState Load(Database database, StoreProgress progress) =>
        new(StateLoader.Load(database, progress), progress, EventTail.None(progress.Position.Index));

    private PublishedState Apply(PublishedState before, Entry entry, List<CommandReply?> replies, out NewerCommand? stopped)
    {
        stopped = null;
        var position = new LogPosition(entry.Index, entry.Term);
        if (entry.Kind != EntryKind.Command)
        {
            var configuration = entry.Kind == EntryKind.Configuration ? entry.Data.ToArray() : before.StoreProgress.Configuration;
            var progress = before.StoreProgress with { Position = position, Configuration = configuration };
            _pending.Add(null, progress);
            replies.Add(null);
            return before with { StoreProgress = progress };
        }

        var command = EntryCommand.Decode(entry.Index, entry.Data.Span);
        stopped = command.CheckVersion();
        return stopped is null ? Apply(before, position, command, replies) : before;
    }

    private PublishedState Apply(PublishedState before, LogPosition position, EntryCommand command, List<CommandReply?> replies)
    {
        var outcome = _applier.Apply(before.State, _records, command);
        _records.Changed(outcome);
        if (outcome.Fault is { } fault)
        {
            _faults.Add(fault);
        }

        var events = before.Events;
        for (var i = 0; i < outcome.Changes.Count; i++)
        {
            events = outcome.Changes[i].StoredEvent is { } made ? events.Add(made) : events;
        }

        var after = outcome.After;
        var progress = new StoreProgress(
            position,
            after.TimeMs,
            after.EventsPrunedTo,
            _records.EventCount,
            before.StoreProgress.Configuration
        );
        _pending.Add(outcome.Changes, progress);
        replies.Add(outcome.Reply);
        return new PublishedState(after, progress, events);
    }

    private void Close()
    {
        _reader.Dispose();
        _writer.Dispose();
    }
}
