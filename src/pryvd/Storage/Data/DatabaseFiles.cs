using Pryvd.Snapshots;

namespace Pryvd.Agent.Data;

/// <summary>
/// Recognises the files of databases. They are valid only together: a database that finds an old log beside its newer files
/// replays that log, and damages itself.
/// </summary>
internal static class DatabaseFiles
{
    /// <summary>A folder that has all names of one row belongs to a database, with everything below it.</summary>
    private static readonly string[][] FolderMarkers =
    [
        ["PG_VERSION"],
        ["ibdata1"], // MySQL and MariaDB
        ["aria_log_control"], // MariaDB without InnoDB
        ["WiredTiger"], // MongoDB
        ["CURRENT", "LOCK"], // LevelDB and RocksDB
        ["KEYREGISTRY"], // Badger
        ["write.lock"], // Lucene
        ["node.lock"], // Elasticsearch and OpenSearch
        ["meta.properties"], // Kafka
        ["schema.DAT"], // Mnesia
        ["_dbs.couch"],
        ["store_lock"], // Neo4j
        ["commitlog", "data"], // Cassandra
        ["metadata", "store"], // ClickHouse
        ["HEAD", "objects", "refs"], // git
        ["wal"], // etcd, Prometheus and InfluxDB
    ];

    /// <summary>What SQLite, DuckDB and LMDB append to the name of a database for its other files.</summary>
    private static readonly string[] CompanionSuffixes = ["-wal", "-wal2", "-shm", "-journal", ".wal", "-lock"];

    /// <summary>Logs and tables that a database reads because they are in its folder.</summary>
    private static readonly string[] Extensions =
    [
        ".aof",
        ".aof.manifest",
        ".rdb",
        ".wal",
        ".journal",
        ".sst",
        ".ldb",
        ".wt",
        ".ibd",
    ];

    private const int MaxNameBytes = 255;

    public static bool IsDatabaseFolder(DiskFolder folder) =>
        FolderMarkers.Any(names => names.All(name => folder.Stat(name) is not null));

    /// <summary>Whether a new file with this name would become part of a database in the folder.</summary>
    public static bool WouldJoinDatabase(DiskFolder folder, string name)
    {
        if (Extensions.Any(extension => name.EndsWith(extension, StringComparison.Ordinal)))
        {
            return true;
        }

        var ownSuffix = Array.Find(CompanionSuffixes, suffix => name.EndsWith(suffix, StringComparison.Ordinal)) ?? "";
        var database = name[..^ownSuffix.Length];
        return CompanionSuffixes
            .Select(suffix => database + suffix)
            .Append(database)
            .Any(other => other.Length is > 0 and <= MaxNameBytes && folder.Stat(other) is { IsFolder: false });
    }
}
