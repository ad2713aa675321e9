using System.Diagnostics;
using System.Runtime.InteropServices;

namespace EndToEnd.Harness;

/// <summary>The program under test: the one that PRYVD_PROGRAM names, or the one that was built with the tests.</summary>
internal static class PryvdProgram
{
    /// <summary>Ends a command that hangs. It is longer than the --timeout that tests pass to a command.</summary>
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(4);

    public static readonly string Binary = Environment.GetEnvironmentVariable("PRYVD_PROGRAM")
        ?? Path.Combine(AppContext.BaseDirectory, "pryvd");

    /// <summary>Starts pryvd with redirected streams and without this process's PRYVD_ variables.</summary>
    /// <param name="arguments">The command-line arguments.</param>
    /// <param name="environment">Additional environment variables.</param>
    /// <param name="commandPrefix">A wrapper command that executes pryvd.</param>
    /// <param name="program">Another pryvd executable to run instead.</param>
    public static Process Start(
        IEnumerable<string> arguments,
        IReadOnlyDictionary<string, string>? environment = null,
        IReadOnlyList<string>? commandPrefix = null,
        string? program = null
    )
    {
        string[] line = [.. commandPrefix ?? [], program ?? Binary, .. arguments];
        var start = new ProcessStartInfo(line[0], line[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
            WorkingDirectory = Path.GetTempPath(),
        };
        foreach (var name in start.Environment.Keys.Where(k => k.StartsWith("PRYVD_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        // The tests may run under a .NET runtime that is not installed system-wide.
        start.Environment["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));
        start.Environment["DOTNET_TieredPGO"] = "0";
        foreach (var (name, value) in environment ?? new Dictionary<string, string>())
        {
            start.Environment[name] = value;
        }

        return Process.Start(start) ?? throw new InvalidOperationException($"{Binary} did not start");
    }

    /// <summary>Runs a CLI command and waits for it to exit.</summary>
    public static async Task<CommandResult> RunAsync(
        IReadOnlyList<string> arguments,
        string input = "",
        IReadOnlyDictionary<string, string>? environment = null,
        IReadOnlyList<string>? commandPrefix = null,
        string? program = null
    )
    {
        using var process = Start(arguments, environment, commandPrefix, program);
        var line = "pryvd " + string.Join(' ', arguments.Select(a => a.Length > 200 ? a[..200] + "…" : a));
        using var timeout = new CancellationTokenSource(CommandTimeout);
        try
        {
            var output = process.StandardOutput.ReadToEndAsync(timeout.Token);
            var error = process.StandardError.ReadToEndAsync(timeout.Token);
            await WriteAsync(process, input);
            await process.WaitForExitAsync(timeout.Token);
            return new CommandResult(line, process.ExitCode, await output, await error);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            throw new TimeoutException($"'{line}' did not finish within {CommandTimeout.TotalSeconds} s");
        }
    }

    private static async Task WriteAsync(Process process, string input)
    {
        try
        {
            await process.StandardInput.WriteAsync(input);
            process.StandardInput.Close();
        }
        catch (IOException)
        {
            // The process exited without reading its input. Its exit code shows whether that is an error.
        }
    }
}
