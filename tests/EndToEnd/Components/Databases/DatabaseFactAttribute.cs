namespace EndToEnd.Components.Databases;

/// <summary>
/// A test with real databases. It needs root, redis-server and PostgreSQL, and is skipped with a reason if one is missing, unless
/// PRYVD_REQUIRE_ALL=1.
/// </summary>
public sealed class DatabaseFactAttribute : FactAttribute
{
    private static readonly string[] Needed =
    [
        "/usr/bin/redis-server",
        "/usr/bin/redis-cli",
        "/usr/bin/psql",
        "/usr/lib/postgresql",
    ];

    public DatabaseFactAttribute() => Skip = FindSkipReason();

    private static string? FindSkipReason()
    {
        if (Environment.GetEnvironmentVariable("PRYVD_REQUIRE_ALL") == "1")
        {
            return null;
        }

        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "PostgreSQL runs as its own user, which requires root on Linux";
        }

        var missing = Needed.FirstOrDefault(path => !Path.Exists(path));
        return missing is null ? null : $"{missing} not found: tests/install-clients.sh installs it";
    }
}
