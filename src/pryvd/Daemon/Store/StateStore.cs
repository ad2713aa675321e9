using Microsoft.Data.Sqlite;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// The replicated state on this node's disk. One thread applies entries, and any thread may read. See DESIGN.md. After a disk
/// failure, every call throws <see cref="StoreException"/>.
/// </summary>
public sealed class StateStore : IDisposable
{
    private readonly Lock _writing = new();
    private readonly Lock _checkpointing = new();
    private readonly AppliedSignal _signal = new();
    private readonly AppliedSignal _running = new();
    private readonly TaskCompletionSource<StoreException> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly StateFolder _folder;
    private readonly StoreOptions _options;
    private readonly ReadPool _pool;
    private LiveDatabase _live;
    private volatile PublishedState _published;
    private volatile StoreException? _fault;

    private StateStore(StateFolder folder, string path, StoreOptions options)
    {
        _folder = folder;
        _options = options;
        _live = WrapErrors(path, "opening it", () => LiveDatabase.Open(path, _options, Fail));
        _published = _live.Published;
        _pool = new ReadPool(path);
    }

    /// <summary>Completes when the store has failed. The process must then exit.</summary>
    public Task<StoreException> Failed => _failed.Task;

    /// <summary>Index of the last log entry that has been applied and is visible to readers on this node.</summary>
    public LogIndex Applied => Position.Index;

    public LogPosition Position => RequireHealthy().StoreProgress.Position;

    /// <summary>
    /// The encoded Raft membership from the last applied membership entry. Before the first such entry, this is the value passed
    /// to <see cref="SetInitialConfiguration"/>, or empty.
    /// </summary>
    public ReadOnlyMemory<byte> Configuration => RequireHealthy().StoreProgress.Configuration;

    /// <summary>
    /// The digest of the state after all applied log entries. Reading this property first writes any pending rows to disk.
    /// </summary>
    public StateDigest Digest
    {
        get
        {
            RequireHealthy();
            return Guarded("writing rows", () => _live.Digest());
        }
    }

    public static StateStore Open(string folder, StoreOptions? options = null)
    {
        var files = new StateFolder(Path.GetFullPath(folder));
        return new StateStore(files, WrapErrors(folder, "opening it", files.FindOrCreate), options ?? new StoreOptions());
    }

    /// <summary>
    /// Reads the metadata of a snapshot file. Throws <see cref="SnapshotException"/> if the file is not a snapshot.
    /// </summary>
    public static SnapshotInfo InspectSnapshot(string path) => Snapshot.Inspect(path);

    /// <summary>Like <see cref="InspectSnapshot"/>, but also checks every page and row.</summary>
    public static SnapshotInfo VerifySnapshot(string path) => Snapshot.Verify(path);

    /// <summary>Looks up which instance stores each user's data.</summary>
    public StoredUsers Users => new(this);

    /// <summary>Returns an immutable view of the current state. This is cheap.</summary>
    public ReadView Read() => new(this, RequireHealthy());

    /// <summary>
    /// Applies committed log entries, starting right after <see cref="Applied"/>. The entries must already be durable in the log.
    /// The changes are visible to readers when this method returns, and are written to the database shortly afterwards.
    /// </summary>
    public BatchResult ApplyBatch(IReadOnlyList<Entry> entries)
    {
        lock (_writing)
        {
            RequireContiguous(RequireHealthy().StoreProgress.Position.Index, entries);
            var result = Guarded("applying commands", () => _live.Apply(entries));
            Publish();
            return result;
        }
    }

    /// <summary>
    /// Sets the initial Raft configuration, which applies until the log's first configuration entry. Snapshots include this
    /// configuration, so that a node restored from a snapshot knows its peers. Does nothing if a configuration is already set.
    /// </summary>
    public void SetInitialConfiguration(ReadOnlyMemory<byte> configuration)
    {
        lock (_writing)
        {
            if (Configuration.IsEmpty)
            {
                Guarded("writing the configuration", () => _live.SetInitialConfiguration(configuration));
                Publish();
            }
        }
    }

    /// <summary>
    /// Waits until the index is applied on this node, and returns the applied index. Throws if the store fails.
    /// </summary>
    public async Task<LogIndex> WaitAppliedAsync(LogIndex index, CancellationToken cancel)
    {
        for (; ; )
        {
            var change = _signal.Next;
            if (Applied >= index)
            {
                return Applied;
            }

            await change.WaitAsync(cancel);
        }
    }

    /// <summary>
    /// Completes when nodes, components or the network change, or the store fails. Variables, users and events do not count. Get
    /// this task before reading the state.
    /// </summary>
    public Task WorkloadChanged => _running.Next;

    /// <summary>
    /// Flushes the state to the database file. Returns the index up to which the Raft log may now be truncated. That is below the
    /// applied index if a reader blocked the SQLite checkpoint.
    /// </summary>
    public LogIndex Checkpoint()
    {
        lock (_checkpointing)
        {
            RequireHealthy();
            return Guarded("a checkpoint", () => _live.Checkpoint());
        }
    }

    /// <summary>
    /// Writes a consistent copy of the state to a file and flushes the file, without blocking other writes. The copy may include
    /// log entries that are applied shortly after the call starts.
    /// </summary>
    public SnapshotInfo SaveSnapshot(string path, CancellationToken cancel)
    {
        RequireHealthy();
        string source;
        lock (_writing)
        {
            source = _live.Path;
        }

        Flush();
        return Guarded("copying it to a snapshot", () => Snapshot.Save(source, path, cancel));
    }

    /// <summary>
    /// Replaces the state with a received snapshot. The file is verified and then moved into the state folder. A crash at any
    /// point leaves either the old or the new state. Throws <see cref="SnapshotException"/> and changes nothing if the snapshot
    /// is damaged or not newer than the current state.
    /// </summary>
    public void InstallSnapshot(string path)
    {
        lock (_checkpointing)
        {
            lock (_writing)
            {
                var info = Snapshot.Verify(path);
                if (info.Position.Index <= Applied)
                {
                    throw new SnapshotException(
                        $"{path} is at index {info.Position.Index}, but this node has already applied {Applied}; "
                            + "installing it would roll back acknowledged writes"
                    );
                }

                _options.AfterStep?.Invoke(InstallStep.Verified);
                Guarded("installing a snapshot", () => Install(path, info));
            }
        }
    }

    /// <summary>Recomputes the digest from all rows. The result equals <see cref="Digest"/> unless the file is damaged.</summary>
    public StateDigest RecomputeDigest()
    {
        lock (_checkpointing)
        {
            RequireHealthy();
            return Guarded("recomputing the digest", () => _live.RecomputeDigest());
        }
    }

    /// <summary>
    /// Verifies every row against the digest without blocking writes. SQLite itself does not detect a value that was corrupted on
    /// disk.
    /// </summary>
    /// <exception cref="StoreException">The rows differ from those that were written.</exception>
    public void RequireUndamaged() => ReadRows(database => DigestCheck.Require(database, _live.Path));

    /// <inheritdoc cref="WriteBehind.StopWaitingForSpace"/>
    public void StopWaitingForSpace() => Volatile.Read(ref _live).StopWaitingForSpace();

    public void Dispose()
    {
        lock (_checkpointing)
        {
            lock (_writing)
            {
                var hasFailed = _fault is not null;
                _fault ??= new StoreException("the store is closed");
                _pool.Dispose();
                if (hasFailed)
                {
                    _live.Abandon();
                }
                else
                {
                    _live.Dispose();
                }
            }
        }

        _signal.Raise();
        _running.Raise();
    }

    /// <summary>Waits until the rows changed by all previously applied log entries can be read from disk.</summary>
    internal void Flush()
    {
        RequireHealthy();
        Guarded("writing rows", () => _live.Flush());
    }

    /// <summary>Like <see cref="Flush"/>, but on a full disk returns without writing the pending rows.</summary>
    internal void TryFlush()
    {
        RequireHealthy();
        Guarded("writing rows", () => _live.TryFlush());
    }

    /// <summary>Returns the current value of a row, whether pending or on disk, or null if it does not exist.</summary>
    /// <param name="read">Reads the row from disk.</param>
    internal string? FindRow(Table table, string key, Func<Database, string?> read)
    {
        RequireHealthy();
        return _live.TryFind(table, key, out var found) ? found : ReadRows(read);
    }

    internal T ReadRows<T>(Func<Database, T> read)
    {
        RequireHealthy();
        return Guarded("reading", () => _pool.Use(read));
    }

    private static void RequireContiguous(LogIndex applied, IReadOnlyList<Entry> entries)
    {
        for (var i = 0; i < entries.Count; i++)
        {
            if (entries[i].Index != applied + i + 1)
            {
                throw new InvalidOperationException(
                    $"entry {entries[i].Index} cannot be applied after {applied + i}: committed entries must be contiguous (invariant 1)"
                );
            }
        }
    }

    private static T WrapErrors<T>(string file, string during, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception failure)
            when (failure is SqliteException or RowDamageException or IOException or UnauthorizedAccessException)
        {
            throw StoreException.Failed(file, during, failure);
        }
    }

    private void Install(string path, SnapshotInfo info)
    {
        var target = _folder.MoveIn(path, info.Position.Index);
        _options.AfterStep?.Invoke(InstallStep.Moved);
        _folder.MakeCurrent(target);
        _options.AfterStep?.Invoke(InstallStep.Switched);

        // Flush first. Readers use the old database until the new database is open, so the old database must contain all applied
        // entries.
        _live.Flush(waitIfDiskFull: true);
        _live.Abandon();
        _options.AfterStep?.Invoke(InstallStep.Closed);
        _live = LiveDatabase.Open(target, _options, Fail);
        _pool.Switch(target);
        _options.AfterStep?.Invoke(InstallStep.Reopened);
        _folder.RemoveOthers(target);
        _options.AfterStep?.Invoke(InstallStep.Deleted);
        Publish();
    }

    private void Publish()
    {
        var (before, now) = (_published.State, _live.Published.State);
        _published = _live.Published;
        _signal.Raise();
        if (
            !ReferenceEquals(before.Running, now.Running)
            || !ReferenceEquals(before.Nodes, now.Nodes)
            || before.Cluster?.Network != now.Cluster?.Network
        )
        {
            _running.Raise();
        }
    }

    private PublishedState RequireHealthy() =>
        _fault is { } failure ? throw new StoreException(failure.Message, failure) : _published;

    private void Guarded(string during, Action action) => Guarded(during, () =>
        {
            action();
            return true;
        });

    /// <summary>
    /// Runs an action. If the action throws, the store is marked as permanently failed, because the content of the disk is then
    /// unknown.
    /// </summary>
    private T Guarded<T>(string during, Func<T> action)
    {
        try
        {
            return WrapErrors(_live.Path, during, action);
        }
        catch (Exception failure) when (failure is not (TimeoutException or SnapshotException or OperationCanceledException))
        {
            Fail(failure as StoreException ?? StoreException.Failed(_live.Path, during, failure));
            throw;
        }
    }

    private void Fail(Exception failure)
    {
        var fault = failure as StoreException ?? StoreException.Failed(_live.Path, "writing rows", failure);
        _fault ??= fault;
        _failed.TrySetResult(fault);
        _signal.Raise();
        _running.Raise();
    }
}

/// <summary>The result of applying a batch of committed entries.</summary>
/// <param name="Replies">One reply per applied entry, in order; null for entries that are not commands.</param>
/// <param name="Stopped">
/// Set if this version of pryvd does not understand a log entry. That log entry and all later ones were not applied.
/// </param>
/// <param name="Faults">Internal errors, each of which caused a command to be rejected.</param>
public sealed record BatchResult(IReadOnlyList<CommandReply?> Replies, NewerCommand? Stopped, IReadOnlyList<Exception> Faults);

/// <summary>
/// The state after one batch of entries was applied. The whole record is replaced atomically, so readers always see a consistent
/// state.
/// </summary>
/// <param name="Events">The newest events, so that watchers do not have to read the disk.</param>
internal sealed record PublishedState(ClusterState State, StoreProgress StoreProgress, EventTail Events);

/// <summary>The digest of the replicated rows at a log index. All nodes have the same digest at the same index.</summary>
public sealed record StateDigest(LogIndex Index, string Hex);
