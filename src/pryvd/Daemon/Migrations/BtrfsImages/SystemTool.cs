using System.ComponentModel;
using Pryvd.Hosting;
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
        return exitCode == 0
            ? output
            : throw new IOException($"{command[0]} failed: {Clip.To(errors.ReplaceLineEndings(" "), MaxErrorLength)}");
    }

    /// <exception cref="IOException">The program is missing.</exception>
    public static ProcessResult TryRun(params string[] command)
    {
        try
        {
            return new ChildProcess(command).Run();
        }
        catch (Win32Exception)
        {
            throw new IOException($"{command[0]} is missing. Install the packages btrfs-progs and util-linux.");
        }
    }
}
