using System.Diagnostics;

namespace Pryvd.Tests.Store;

internal static class SmallDisk
{
    /// <summary>Runs a command such as mount or dd and returns its exit code.</summary>
    public static int Run(string executable, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(executable, arguments) { RedirectStandardError = true })!;
        process.WaitForExit();
        return process.ExitCode;
    }
}
