using System.Collections.Concurrent;

namespace Pryvd.Store;

/// <summary>A bounded pool of read-only database connections, which can be used while the writer connection is active.</summary>
internal sealed class ReadPool(string firstPath) : IDisposable
{
    /// <summary>The settings of every read-only connection.</summary>
    public const string Settings =
        "PRAGMA query_only = ON; PRAGMA busy_timeout = 5000; PRAGMA cell_size_check = ON; PRAGMA wal_autocheckpoint = 0";

    private const int Size = 8;

    private static readonly TimeSpan AcquireTimeout = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _slots = new(Size);
    private readonly ConcurrentBag<Database> _idle = [];
    private volatile string _path = firstPath;
    private volatile bool _closed;

    /// <summary>
    /// Runs a read with exclusive use of a connection. The read is repeated if the database file was replaced meanwhile, because
    /// the old file and its journal may have been deleted during the read.
    /// </summary>
    public T Use<T>(Func<Database, T> read)
    {
        if (!_slots.Wait(AcquireTimeout))
        {
            throw new TimeoutException(
                $"all {Size} connections to {_path} were busy for {AcquireTimeout.TotalSeconds:0} s; try again later"
            );
        }

        try
        {
            while (true)
            {
                var path = _path;
                if (TryUse(path, read, out var found) && path == _path)
                {
                    return found;
                }
            }
        }
        finally
        {
            _slots.Release();
        }
    }

    /// <summary>Switches to another file. Connections to the old file are closed as they are returned.</summary>
    public void Switch(string newPath)
    {
        _path = newPath;
        Drain();
    }

    public void Dispose()
    {
        _closed = true;
        Drain();
    }

    /// <summary>Reads from the database. Returns false if the read failed because the database file was replaced.</summary>
    private bool TryUse<T>(string path, Func<Database, T> read, out T found)
    {
        Database? database = null;
        try
        {
            database = Take(path);
            found = read(database);
            return true;
        }
        catch (Exception) when (path != _path)
        {
            found = default!;
            return false;
        }
        finally
        {
            Return(database);
        }
    }

    private Database Take(string path)
    {
        while (_idle.TryTake(out var known))
        {
            if (known.Path == path)
            {
                return known;
            }

            known.Dispose();
        }

        var database = Database.Open(path, DatabaseMode.ReadWrite);
        database.Execute(Settings);
        return database;
    }

    private void Return(Database? database)
    {
        if (database is not null)
        {
            _idle.Add(database);
        }

        if (_closed || database?.Path != _path)
        {
            Drain();
        }
    }

    private void Drain()
    {
        while (_idle.TryTake(out var database))
        {
            database.Dispose();
        }
    }
}
