using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>A connection to one SQLite file. Not thread-safe.</summary>
internal sealed class Database : IDisposable
{
    /// <summary>SQLITE_IOERR_SHMSIZE: the index file of the write-ahead log could not grow.</summary>
    private const int ShmSizeError = 10 | (19 << 8);

    private readonly SqliteConnection _connection;
    private readonly List<Statement> _statements = [];
    private readonly Dictionary<string, Statement> _cached = new(StringComparer.Ordinal);

    private Database(string path, SqliteConnection connection)
    {
        Path = path;
        _connection = connection;
    }

    public string Path { get; }

    private sqlite3 Handle => _connection.Handle!;

    public static Database Open(string path, DatabaseMode mode)
    {
        SqliteLibrary.Load();
        var connection = new SqliteConnection(
            new SqliteConnectionStringBuilder
            {
                DataSource = mode == DatabaseMode.Frozen ? new Uri(path).AbsoluteUri + "?immutable=1" : path,
                Mode = mode switch
                {
                    DatabaseMode.Create => SqliteOpenMode.ReadWriteCreate,
                    DatabaseMode.ReadWrite => SqliteOpenMode.ReadWrite,
                    _ => SqliteOpenMode.ReadOnly,
                },
                Pooling = false,
            }.ToString()
        );
        try
        {
            connection.Open();
            return new Database(path, connection);
        }
        catch (SqliteException failure)
        {
            connection.Dispose();
            throw StoreException.Failed(path, "opening it", failure);
        }
    }

    /// <summary>Prepares a statement that is disposed with the connection.</summary>
    public Statement Prepare(string sql)
    {
        var statement = new Statement(Handle, sql);
        _statements.Add(statement);
        return statement;
    }

    /// <summary>Like <see cref="Prepare"/>, but cached by SQL text. For frequent queries.</summary>
    public Statement PrepareCached(string sql) =>
        _cached.TryGetValue(sql, out var statement) ? statement : _cached[sql] = Prepare(sql);

    /// <summary>Prepares a statement that the caller must dispose.</summary>
    public Statement PrepareOnce(string sql) => new(Handle, sql);

    /// <summary>Runs one or more statements and ignores their rows.</summary>
    public void Execute(string sql) => SqliteException.ThrowExceptionForRC(raw.sqlite3_exec(Handle, sql), Handle);

    public long ReadNumber(string sql)
    {
        using var statement = PrepareOnce(sql);
        return statement.Step() ? statement.Number(0) : 0;
    }

    public string ReadText(string sql)
    {
        using var statement = PrepareOnce(sql);
        return statement.Step() ? statement.Text(0) : "";
    }

    /// <summary>Checkpoints the write-ahead log. Returns true if all of it was written to the database file.</summary>
    public bool Checkpoint(int mode)
    {
        var code = raw.sqlite3_wal_checkpoint_v2(Handle, "main", mode, out var frames, out var moved);
        if (code == raw.SQLITE_BUSY)
        {
            return false;
        }

        SqliteException.ThrowExceptionForRC(code, Handle);
        return frames == moved;
    }

    /// <summary>Whether a write failed because the disk is full. The transaction can be rolled back and retried later.</summary>
    public static bool IsFull(SqliteException failure) =>
        failure.SqliteErrorCode == raw.SQLITE_FULL || failure.SqliteExtendedErrorCode == ShmSizeError;

    /// <summary>Rolls back the open transaction, unless SQLite has already done so.</summary>
    public void RollBack()
    {
        if (raw.sqlite3_get_autocommit(Handle) == 0)
        {
            Execute("ROLLBACK");
        }
    }

    /// <summary>Interrupts the running statement. May be called from any thread.</summary>
    public void Interrupt() => raw.sqlite3_interrupt(Handle);

    public void Dispose()
    {
        _statements.ForEach(statement => statement.Dispose());
        _connection.Dispose();
    }
}

/// <summary>How a database file is opened.</summary>
internal enum DatabaseMode
{
    /// <summary>Read-write; the file is created if it does not exist.</summary>
    Create,

    ReadWrite,

    /// <summary>Read-only, for a file that never changes. No journal is read or created.</summary>
    Frozen,
}
