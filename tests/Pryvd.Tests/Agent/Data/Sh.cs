using System.Diagnostics;

namespace Pryvd.Tests.Agent.Data;

/// <summary>Runs short shell scripts, to create files that .NET cannot create.</summary>
internal static class Sh
{
    /// <param name="user">The uid to run as, or null for the test's own user.</param>
    public static Process Start(string script, uint? user = null) =>
        Process.Start(
            "setpriv",
            [
                .. user is null ? Array.Empty<string>() : [$"--reuid={user}", $"--regid={user}", "--clear-groups"],
                "sh",
                "-ec",
                script,
            ]
        )!;

    public static void Run(string script, uint? user = null)
    {
        using var shell = Start(script, user);
        shell.WaitForExit();
        Assert.Equal(0, shell.ExitCode);
    }
}
