using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model.Rows;

namespace Pryvd.Store;

/// <summary>
/// The tables of state.db. All replicated tables have the same columns, so that one implementation handles writing, digests and
/// snapshots.
/// </summary>
internal static class Schema
{
    /// <summary>"pryv" in ASCII, so that <c>file</c> and other tools can identify the database.</summary>
    public const int ApplicationId = 0x70727976;

    public const int Version = 2;

    /// <summary>
    /// SQL expression for the object that an event is about, such as a node or a variable. For a variable, the name is parsed
    /// from the row key that the event references (<see cref="EventRow"/>).
    /// </summary>
    public const string EventSubject =
        "coalesce(json_extract(value, '$.subject'), 'var/' || replace(substr(json_extract(value, '$.history'), "
        + "instr(json_extract(value, '$.history'), ':') + 1), ':', '/'))";

    /// <summary>
    /// Views for operators who run <c>sqlite3 state.db</c>; the daemon does not use them. Secrets are encrypted in the tables and
    /// masked in the views.
    /// </summary>
    private const string Views = $$"""
        CREATE VIEW var_list AS SELECT substr(key, 1, instr(key, ':') - 1) AS scope, substr(key, instr(key, ':') + 1) AS key,
          json_extract(value, '$.version') AS version,
          CASE WHEN json_extract(value, '$.sealed') IS NULL THEN json_extract(value, '$.json') ELSE '***' END AS value,
          datetime(json_extract(value, '$.time_ms') / 1000, 'unixepoch') AS time FROM vars WHERE json_extract(value, '$.deleted') IS NULL;
        CREATE VIEW node_list AS SELECT json_extract(value, '$.name') AS name, key AS id, json_extract(value, '$.state') AS state,
          json_extract(value, '$.role') AS role, json_extract(value, '$.address') AS address, json_extract(value, '$.member') AS member,
          json_extract(value, '$.group') AS node_group, json_extract(value, '$.datacenter') AS datacenter FROM nodes;
        CREATE VIEW token_list AS SELECT key AS id, json_extract(value, '$.role') AS role, json_extract(value, '$.used_by_name') AS used_by,
          json_extract(value, '$.revoked') AS revoked, datetime(json_extract(value, '$.expires_ms') / 1000, 'unixepoch') AS expires FROM tokens;
        CREATE VIEW version_list AS SELECT id, substr(name, 1, instr(name, ':') - 1) AS scope, substr(name, instr(name, ':') + 1) AS key,
          json_extract(value, '$.version') AS version,
          CASE WHEN json_extract(value, '$.sealed') IS NULL THEN json_extract(value, '$.json') ELSE '***' END AS value,
          datetime(json_extract(value, '$.time_ms') / 1000, 'unixepoch') AS time
          FROM (SELECT key AS id, substr(key, instr(key, ':') + 1) AS name, value FROM var_history);
        CREATE VIEW event_list AS SELECT CAST(substr(e.key, 1, 10) AS INTEGER) || ':' || CAST(substr(e.key, 12, 19) AS INTEGER) || ':' || CAST(substr(e.key, 32) AS INTEGER) AS position,
          datetime(json_extract(e.value, '$.time_ms') / 1000, 'unixepoch') AS time, json_extract(e.value, '$.kind') AS kind,
          {{EventSubject}} AS subject,
          coalesce(json_extract(e.value, '$.old'), (SELECT v.value FROM version_list v
            WHERE v.id = (CAST(json_extract(e.value, '$.history') AS INTEGER) - 1) || substr(json_extract(e.value, '$.history'), instr(json_extract(e.value, '$.history'), ':')))) AS old,
          coalesce(json_extract(e.value, '$.new'), (SELECT v.value FROM version_list v WHERE v.id = json_extract(e.value, '$.history'))) AS new,
          json_extract(e.value, '$.cause') AS cause FROM events e;
        CREATE VIEW component_list AS SELECT key AS name, json_extract(value, '$.version') AS version, json_extract(value, '$.spec.count') AS count,
          json_extract(value, '$.stopped') AS stopped, json_extract(value, '$.deleting') AS deleting, json_extract(value, '$.spec.home') AS home,
          (SELECT count(*) FROM assignments a WHERE a.key LIKE c.key || '/%') AS placed FROM components c;
        CREATE VIEW instance_list AS SELECT a.key AS instance, json_extract(n.value, '$.name') AS node,
          CASE WHEN json_extract(s.value, '$.generation') = json_extract(a.value, '$.generation') THEN json_extract(s.value, '$.state') ELSE 'pending' END AS state,
          json_extract(a.value, '$.wanted') AS wanted, json_extract(a.value, '$.generation') AS generation,
          json_extract(a.value, '$.spec_version') AS spec_version, json_extract(a.value, '$.ports') AS ports,
          json_extract(a.value, '$.reason') AS reason, json_extract(s.value, '$.detail') AS detail
          FROM assignments a LEFT JOIN nodes n ON n.key = json_extract(a.value, '$.node') LEFT JOIN instance_statuses s ON s.key = a.key;
        """;

    /// <summary>
    /// Returns the storage options of a table. Most tables are stored in key order. History tables use insertion order with an
    /// index on the key, so that rows written together share a page.
    /// </summary>
    private static string TableOptions(Table table) =>
        table == Tables.VarHistory || table == Tables.NodeHistory ? "" : "WITHOUT ROWID";

    public static void Create(Database database)
    {
        database.Execute($"PRAGMA application_id = {ApplicationId}; PRAGMA user_version = {Version}");
        AddTables(database);
        database.Execute(Views);
        AppliedRow.Create(database);
    }

    /// <summary>
    /// Creates the tables that a database from an earlier release lacks. The earlier release can still use the database after the
    /// tables are added.
    /// </summary>
    public static void AddTables(Database database)
    {
        foreach (var table in Tables.All)
        {
            database.Execute(
                $"CREATE TABLE IF NOT EXISTS {table.Name} (key TEXT NOT NULL PRIMARY KEY, value TEXT NOT NULL) {TableOptions(table)}"
            );
        }
    }

    /// <summary>Returns the tables that exist in the database. A snapshot from an earlier release has fewer.</summary>
    public static IEnumerable<Table> TablesIn(Database database) =>
        Tables.All.Where(table =>
            database.ReadNumber($"SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name = '{table.Name}'") > 0
        );

    /// <summary>Rejects a file that is not a pryvd state database, or that a newer version wrote.</summary>
    public static void Check(Database database)
    {
        var application = database.ReadNumber("PRAGMA application_id");
        if (application != ApplicationId)
        {
            throw new StoreException(
                $"{database.Path} is not a state database of pryvd (its application id is {application}); restore the "
                    + $"correct file, or fetch the state again: {ResyncAdvice.HowTo(Path.GetDirectoryName(database.Path)!)}"
            );
        }

        var version = database.ReadNumber("PRAGMA user_version");
        if (version > Version)
        {
            throw NewerVersionError(database, $"the schema version is {version}, but this build supports {Version}");
        }

        if (version < Version)
        {
            throw new StoreException(
                $"{database.Path} was written by a pre-release build: its schema is {version}, but this build supports "
                    + $"{Version}. Nothing was changed. Install the build that wrote it, or fetch the state again: "
                    + $"{ResyncAdvice.HowTo(Path.GetDirectoryName(database.Path)!)}"
            );
        }

        CheckClusterVersion(database);
    }

    /// <summary>
    /// Rejects a database whose cluster version is newer than this build supports. Must run before rows are parsed, because newer
    /// rows would look corrupt.
    /// </summary>
    private static void CheckClusterVersion(Database database)
    {
        var used = database.ReadNumber("SELECT json_extract(value, '$.cluster_version') FROM cluster");
        if (used > CommandVersions.Known)
        {
            throw NewerVersionError(
                database,
                $"the cluster uses command set {used}, but this build supports only up to {CommandVersions.Known}"
            );
        }
    }

    /// <summary>
    /// Creates the error for a database written by a newer pryvd release. The message names the newest release that any node
    /// runs, which is stored in a format that all releases can read.
    /// </summary>
    private static StoreException NewerVersionError(Database database, string reason)
    {
        var release = database.ReadText(
            "SELECT json_extract(value, '$.version') FROM nodes ORDER BY json_extract(value, '$.command_version') DESC LIMIT 1"
        );
        var needed = release.Length > 0 ? release : "in the version of the other nodes";
        return new StoreException(
            $"{database.Path} was written by a newer version of pryvd: {reason}. Nothing was changed; install pryvd {needed} or a newer one, and start again."
        );
    }
}
