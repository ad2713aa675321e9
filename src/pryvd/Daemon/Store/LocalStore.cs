using Microsoft.Data.Sqlite;
using Pryvd.Hosting;
using SQLitePCL;

namespace Pryvd.Store;

/// <summary>
/// <c>local.db</c>: node-local data that is never part of a snapshot. It is small and rarely written, so every write is flushed
/// before it returns.
/// </summary>
public sealed class LocalStore : IDisposable
{
    /// <summary>
    /// Maximum size of a value. The limit is large enough for the node's records of a thousand instances with dozens of files
    /// each.
    /// </summary>
    public const int MaxValueBytes = 8 << 20;

    private const int ApplicationId = 0x7072796c;

    private readonly Lock _lock = new();
    private readonly Database _database;
    private readonly Statement _get;
    private readonly Statement _put;
    private readonly Statement _delete;

    private LocalStore(Database database)
    {
        _database = database;
        _get = _database.Prepare("SELECT value FROM items WHERE key = ?1");
        _put = _database.Prepare("INSERT OR REPLACE INTO items (key, value) VALUES (?1, ?2)");
        _delete = _database.Prepare("DELETE FROM items WHERE key = ?1");
    }

    public static LocalStore Open(string path)
    {
        var isNew = !File.Exists(path);
        if (isNew)
        {
            // Create the file with the intended permissions first. SQLite gives its auxiliary files the same permissions.
            new FileStream(
                path,
                new FileStreamOptions
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            ).Dispose();
        }

        var database = Database.Open(Path.GetFullPath(path), DatabaseMode.Create);
        try
        {
            Guarded(path, () =>
            {
                Prepare(database);
                return true;
            });
            if (isNew)
            {
                DurableFile.Flush(Path.GetDirectoryName(Path.GetFullPath(path))!);
            }

            return Guarded(path, () => new LocalStore(database));
        }
        catch (StoreException)
        {
            database.Dispose();
            throw;
        }
    }

    /// <summary>Returns the value, or null if the key does not exist.</summary>
    public byte[]? Get(string key) =>
        Guarded(() =>
        {
            if (!_get.Bind(1, key).Step())
            {
                return null;
            }

            var value = _get.Blob(0);
            _get.Reset();
            return value;
        });

    /// <summary>Sets a value. It is durable when this method returns.</summary>
    public void Put(string key, ReadOnlyMemory<byte> value)
    {
        if (value.Length > MaxValueBytes)
        {
            throw new ArgumentException(
                $"{key} would have {value.Length} bytes, but the limit is {MaxValueBytes}",
                nameof(value)
            );
        }

        Guarded(() =>
        {
            _put.Bind(1, key).BindBlob(2, value.Span).Run();
            return true;
        });
    }

    public void Delete(string key) =>
        Guarded(() =>
        {
            _delete.Bind(1, key).Run();
            return true;
        });

    public void Dispose()
    {
        lock (_lock)
        {
            _database.Dispose();
        }
    }

    /// <summary>Uses WAL mode, in which a write needs one disk flush instead of four.</summary>
    private static void Prepare(Database database)
    {
        database.Execute(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA busy_timeout = 5000; PRAGMA cell_size_check = ON"
        );
        if (database.ReadNumber("PRAGMA application_id") is var found && found != 0 && found != ApplicationId)
        {
            throw new StoreException(
                $"{database.Path} is not the local database of a node (its application id is {found}); replace it with the correct file"
            );
        }

        database.Execute(
            $"PRAGMA application_id = {ApplicationId}; PRAGMA user_version = 1; CREATE TABLE IF NOT EXISTS items (key "
                + "TEXT NOT NULL PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID"
        );
    }

    private static StoreException Failed(string path, SqliteException failure)
    {
        var advice = Database.IsFull(failure)
            ? "Nothing is lost: free some space on that disk, and the node continues automatically."
            : "The latest state of this node's instances may not have been saved. Repair the disk and start pryvd again.";
        return new($"{path}: reading or writing failed ({failure.Message}). " + $"{advice}", failure);
    }

    private T Guarded<T>(Func<T> action)
    {
        lock (_lock)
        {
            return Guarded(_database.Path, action);
        }
    }

    /// <summary>
    /// Runs a database action. If SQLite cannot create an auxiliary file, the disk may be out of inodes. In that case, deletes
    /// one of pryvd's spare files to free an inode, and retries.
    /// </summary>
    private static T Guarded<T>(string path, Func<T> action)
    {
        while (true)
        {
            try
            {
                return action();
            }
            catch (SqliteException failure)
                when (failure.SqliteErrorCode != raw.SQLITE_CANTOPEN
                    || DiskReserve.Current?.TryRelease(DiskReserve.Urgency.Now) != true
                )
            {
                throw Failed(path, failure);
            }
            catch (SqliteException)
            {
                // Retry the action. One of the files that reserve disk space was deleted, so an inode is free now.
            }
        }
    }
}
