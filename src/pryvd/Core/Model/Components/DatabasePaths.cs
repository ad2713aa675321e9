namespace Pryvd.Model.Components;

/// <summary>Finds the paths in a folder that belong to a database, and are therefore valid only together.</summary>
internal sealed class DatabasePaths
{
    /// <summary>A folder with one of these files belongs to a database, with everything below it.</summary>
    private static readonly string[] FolderMarkers = ["PG_VERSION", "ibdata1", "aria_log_control", "WiredTiger", "node.lock"];

    private static readonly string[] RedisNames = ["dump.rdb", "appendonly.aof", "appendonlydir"];
    private static readonly string[] SqliteSuffixes = ["-wal", "-shm", "-journal"];

    private readonly HashSet<string> _folders = new(StringComparer.Ordinal);
    private readonly HashSet<string> _sqlite;

    /// <param name="paths">All paths, each with a leading slash.</param>
    /// <param name="sqlite">Those whose content begins with <see cref="SqliteSignature"/>.</param>
    public DatabasePaths(IEnumerable<string> paths, IEnumerable<string> sqlite)
    {
        _sqlite = sqlite.ToHashSet(StringComparer.Ordinal);
        foreach (var path in paths.Where(path => FolderMarkers.Contains(path[(path.LastIndexOf('/') + 1)..])))
        {
            _folders.Add(path[..Math.Max(0, path.LastIndexOf('/'))]);
        }
    }

    public static ReadOnlySpan<byte> SqliteSignature => "SQLite format 3\0"u8;

    /// <summary>Returns the paths whose signature decides whether a path belongs to an SQLite database.</summary>
    public static IEnumerable<string> SqliteCandidatesOf(string path) =>
        SqliteSuffixes
            .Where(suffix => path.EndsWith(suffix, StringComparison.Ordinal))
            .Select(suffix => path[..^suffix.Length])
            .Append(path);

    public static bool IsMarker(string name) => FolderMarkers.Contains(name) || RedisNames.Contains(name);

    /// <summary>Returns the path of the database that a path belongs to, or null. A server's settings are ordinary files.</summary>
    public string? DatabaseOf(string path)
    {
        if (path.EndsWith(".conf", StringComparison.Ordinal) || path.EndsWith(".cnf", StringComparison.Ordinal))
        {
            return null;
        }

        var above = "";
        foreach (var name in path.Split('/').Skip(1))
        {
            if (_folders.Contains(above))
            {
                return above;
            }

            if (RedisNames.Contains(name))
            {
                return $"{above}/{RedisNames[0]}";
            }

            above = $"{above}/{name}";
        }

        var suffix = Array.Find(SqliteSuffixes, ending => path.EndsWith(ending, StringComparison.Ordinal)) ?? "";
        return _sqlite.Contains(path[..^suffix.Length]) ? path[..^suffix.Length] : null;
    }
}
