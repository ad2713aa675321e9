using System.Collections.Concurrent;
using System.Diagnostics;

namespace EndToEnd.Harness;

/// <summary>Kills the processes that a test leaves behind, at the latest when the run exits or is aborted.</summary>
internal static class Orphans
{
    private static readonly ConcurrentBag<Process> Started = [];

    static Orphans() => AppDomain.CurrentDomain.ProcessExit += (_, _) => KillAll();

    public static void Adopt(Process process) => Started.Add(process);

    /// <summary>
    /// Kills the processes whose arguments or environment name a path in a test's temporary folder, and waits for them. A child
    /// of a killed daemon, such as restic, would write there while the folder is deleted.
    /// </summary>
    public static void KillUsersOf(string folder)
    {
        bool Names(int pid, string file) => ProcFiles.Read(pid, file).Contains($"{folder}/", StringComparison.Ordinal);
        var isUnused = SpinWait.SpinUntil(
            () =>
            {
                var users = ProcFiles.Pids().Where(pid => Names(pid, "cmdline") || Names(pid, "environ")).ToList();
                users.ForEach(pid => Signals.Send(pid, Signals.Kill));
                return users.Count == 0;
            },
            Until.DefaultTimeout
        );
        Assert.True(isUnused, $"processes that use {folder} do not exit");
    }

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
