using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Pryvd.Examples.Core;

/// <summary>
/// Stores users and their events in one SQLite file, which the server and the hooks open concurrently. Each write is flushed to
/// disk before it returns. Event ids start at 1 for each user, so they do not change when the user moves.
/// </summary>
internal sealed class UserStore : IDisposable
{
    public const int MaxEventBytes = 64 << 10;

    /// <summary>A user name that stands for all users.</summary>
    public const string Everybody = "";

    private const int MaxName = 254;
    private const int MaxEventsRead = 10_000;

    private readonly Lock _turn = new();
    private readonly SqliteConnection _database;

    static UserStore()
    {
        NativeLibrary.SetDllImportResolver(typeof(SQLite3Provider_e_sqlite3).Assembly, (_, assembly, path) =>
            NativeLibrary.Load("libsqlite3.so.0", assembly, path)
        );
        raw.SetProvider(new SQLite3Provider_e_sqlite3());
    }

    public UserStore(string path)
    {
        _database = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = path, Pooling = false }.ToString());
        _database.Open();
        Run("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
        Run("CREATE TABLE IF NOT EXISTS users (name TEXT PRIMARY KEY) WITHOUT ROWID");
        Run("CREATE TABLE IF NOT EXISTS frozen (name TEXT PRIMARY KEY) WITHOUT ROWID");
        Run(
            "CREATE TABLE IF NOT EXISTS user_events (user TEXT NOT NULL, id INTEGER NOT NULL, body TEXT NOT NULL, PRIMARY KEY (user, id)) WITHOUT ROWID"
        );
    }

    public static bool IsName(string name) => name.Length is > 0 and <= MaxName && !name.Any(c => c <= ' ' || c == '/');

    /// <summary>Whether the database answers.</summary>
    public bool IsWhole()
    {
        try
        {
            return Read("SELECT 1", row => row.GetInt64(0)).Count == 1;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    public IReadOnlyList<string> Names() => Read("SELECT name FROM users ORDER BY name", row => row.GetString(0));

    public bool Has(string user) =>
        Read("SELECT 1 FROM users WHERE name = $user", row => row.GetInt64(0), ("$user", user)).Count > 0;

    /// <summary>Returns false if the user already exists.</summary>
    public bool Create(string user) => Run("INSERT OR IGNORE INTO users (name) VALUES ($user)", ("$user", user)) > 0;

    /// <summary>Returns the event's id, or null if the user is frozen. One statement checks and inserts, so no write can follow a freeze.</summary>
    public long? Append(string user, string body) =>
        Read(
            """
            INSERT INTO user_events (user, id, body) SELECT $user, (SELECT coalesce(max(id), 0) + 1 FROM user_events WHERE user = $user), $body
            WHERE NOT EXISTS (SELECT 1 FROM frozen WHERE name IN ($user, '')) RETURNING id
            """,
            row => row.GetInt64(0),
            ("$user", user),
            ("$body", body)
        )
            is [var id]
            ? id
            : null;

    /// <summary>Returns the next page of events after the given id.</summary>
    public IReadOnlyList<UserEvent> Events(string user, long after = 0) =>
        Read(
            $"SELECT id, body FROM user_events WHERE user = $user AND id > $after ORDER BY id LIMIT {MaxEventsRead}",
            row => new UserEvent(row.GetInt64(0), JsonElement.Parse(row.GetString(1))),
            ("$user", user),
            ("$after", after)
        );

    /// <summary>Rejects the user's writes until they are thawed, even across a restart.</summary>
    public void Freeze(string user) => Run("INSERT OR IGNORE INTO frozen (name) VALUES ($user)", ("$user", user));

    public void Thaw(string user) => Run("DELETE FROM frozen WHERE name = $user", ("$user", user));

    /// <summary>Stores events from another core with their original ids, in one transaction.</summary>
    public void Put(string user, IEnumerable<MovingEvent> events)
    {
        Run("BEGIN IMMEDIATE");
        foreach (var item in events)
        {
            Run(
                "INSERT OR REPLACE INTO user_events (user, id, body) VALUES ($user, $id, $body)",
                ("$user", user),
                ("$id", item.Id),
                ("$body", item.Body)
            );
        }

        Run("COMMIT");
    }

    /// <summary>Summarizes the user's events for comparison between cores: count, last id and total length.</summary>
    public string Summary(string user) =>
        Read(
            "SELECT count(*) || ' events to ' || coalesce(max(id), 0) || ' with ' || coalesce(sum(length(body)), 0) || ' characters' FROM user_events WHERE user = $user",
            row => row.GetString(0),
            ("$user", user)
        )[0];

    /// <summary>Deletes the user and all of the user's data.</summary>
    public void Delete(string user)
    {
        Run("DELETE FROM users WHERE name = $user", ("$user", user));
        Run("DELETE FROM user_events WHERE user = $user", ("$user", user));
        Thaw(user);
    }

    public void Dispose() => _database.Dispose();

    private int Run(string sql, params (string Name, object Value)[] values)
    {
        lock (_turn)
        {
            using var command = Command(sql, values);
            return command.ExecuteNonQuery();
        }
    }

    private List<T> Read<T>(string sql, Func<SqliteDataReader, T> take, params (string Name, object Value)[] values)
    {
        lock (_turn)
        {
            using var command = Command(sql, values);
            using var rows = command.ExecuteReader();
            var found = new List<T>();
            while (rows.Read())
            {
                found.Add(take(rows));
            }

            return found;
        }
    }

    private SqliteCommand Command(string sql, (string Name, object Value)[] values)
    {
        var command = _database.CreateCommand();
        command.CommandText = sql;
        foreach (var (name, value) in values)
        {
            command.Parameters.AddWithValue(name, value);
        }

        return command;
    }
}

/// <summary>An event of a user. The body is any JSON value.</summary>
internal sealed record UserEvent(long Id, JsonElement Body);
