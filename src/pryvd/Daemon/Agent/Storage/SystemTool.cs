using System.ComponentModel;
using System.Diagnostics;
using Pryvd.Model;

namespace Pryvd.Agent.Storage;

/// <summary>Runs the programs that create, mount and resize file systems.</summary>
internal static class SystemTool
{
    private const int MaxErrorLength = 500;

    /// <returns>The standard output.</returns>
    /// <exception cref="IOException">The program is missing or has failed.</exception>
    public static string Run(params string[] command)
    {
        var (exitCode, output, errors) = TryRun(command);
        return exitCode == 0 ? output : throw new IOException($"{command[0]} failed: {Clip.To(errors, MaxErrorLength)}");
    }

    /// <exception cref="IOException">The program is missing.</exception>
    public static (int ExitCode, string Output, string Errors) TryRun(params string[] command)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            using var process = Process.Start(start)!;
            var output = process.StandardOutput.ReadToEndAsync();
            var errors = process.StandardError.ReadToEnd().Trim().ReplaceLineEndings(" ");
            process.WaitForExit();
            return (process.ExitCode, output.GetAwaiter().GetResult().Trim(), errors);
        }
        catch (Win32Exception)
        {
            throw new IOException($"{command[0]} is missing. Install the packages btrfs-progs and util-linux.");
        }
    }
}
