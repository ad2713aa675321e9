using System.Collections.Concurrent;
using System.Diagnostics;

namespace EndToEnd.Harness;

/// <summary>Kills all processes that the test run started when the run exits, even if it is aborted.</summary>
internal static class Orphans
{
    private static readonly ConcurrentBag<Process> Started = [];

    static Orphans() => AppDomain.CurrentDomain.ProcessExit += (_, _) => KillAll();

    public static void Adopt(Process process) => Started.Add(process);

    private static void KillAll()
    {
        foreach (var process in Started)
        {
            try
            {
                process.Kill();
            }
            catch (InvalidOperationException)
            {
                // The process has already exited and was disposed.
            }
        }
    }
}
