using System.Diagnostics;
using EndToEnd.Harness;

namespace Benchmarks.Products;

/// <summary>Runs a program and waits for it to exit.</summary>
internal static class Tool
{
    /// <returns>The standard output.</returns>
    /// <exception cref="BenchException">The program could not be started or exited with an error.</exception>
    public static async Task<string> RunAsync(string program, IReadOnlyList<string> arguments, CancellationToken stop)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        CleanEnvironment.Apply(start);
        using var process = Process.Start(start)!;
        Orphans.Adopt(process);
        var output = process.StandardOutput.ReadToEndAsync(stop);
        var error = process.StandardError.ReadToEndAsync(stop);
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0
            ? await output
            : throw new BenchException(
                $"'{Path.GetFileName(program)} {string.Join(' ', arguments)}' exited with code {process.ExitCode}: {await error}"
            );
    }

    /// <summary>Returns the path of a program on the PATH, or null if it is not installed.</summary>
    public static string? Find(string name) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(':')
            .Select(f => Path.Combine(f, name))
            .FirstOrDefault(File.Exists);
}
