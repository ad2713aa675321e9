using System.Diagnostics;
using System.Globalization;

namespace EndToEnd.Components.Databases;

/// <summary>PostgreSQL with synchronous replication, accessed through psql.</summary>
internal sealed class Postgres : IDatabase
{
    public const string Password = "hush";

    private bool _isCreated;

    public string Component => "postgres";

    public bool KnowsPositionAtRest => true;

    public string Example => "postgres/postgres.yaml";

    public async Task<bool> WriteAsync(string address, int port, long number)
    {
        _isCreated =
            _isCreated
            || await QueryAsync(address, port, "create table if not exists numbers (number bigint primary key)") is not null;
        return _isCreated
            && await QueryAsync(
                address,
                port,
                string.Create(CultureInfo.InvariantCulture, $"insert into numbers values ({number})")
            )
                is not null;
    }

    public async Task<IReadOnlySet<long>> ReadAsync(string address, int port) =>
        (await QueryAsync(address, port, "select number from numbers") ?? "")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => long.Parse(line, CultureInfo.InvariantCulture))
            .ToHashSet();

    /// <summary>
    /// Returns null on an error or a timeout. A commit that times out while it waits for a follower has an unknown outcome.
    /// </summary>
    private static async Task<string?> QueryAsync(string address, int port, string command)
    {
        var start = new ProcessStartInfo(
            "timeout",
            [
                "3",
                "psql",
                "-h",
                address,
                "-p",
                $"{port}",
                "-U",
                "postgres",
                "-d",
                "postgres",
                "-XAtq",
                "-v",
                "ON_ERROR_STOP=1",
                "-c",
                command,
            ]
        )
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        (start.Environment["PGPASSWORD"], start.Environment["PGCONNECT_TIMEOUT"]) = (Password, "1");
        using var process = Process.Start(start)!;
        var error = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();

        // If the wait for a follower is cancelled, PostgreSQL still reports success, but prints a warning.
        return process.ExitCode == 0 && !(await error).Contains("WARNING", StringComparison.Ordinal) ? output : null;
    }
}
