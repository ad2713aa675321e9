using System.Globalization;
using System.Runtime.InteropServices;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>Gives the backups that run on this node during a failover the lowest priority, for CPUs and disks alike.</summary>
internal static class RecoveryPriority
{
    private const int Lowest = 19;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static PeriodicTask Periodic(AgentContext context) =>
        new("slowing backups down during failovers", Interval, cancel =>
            FailoverJob.IsAnyUnderWay(context.Session.Store.Read().State, context.Session.Time.NowMs)
                ? Task.Run(() => ProcessTable.Pids().ToList().ForEach(pid => LowerIfBackup(pid, context.Self.Paths.Data)), cancel)
                : Task.CompletedTask
        );

    private static void LowerIfBackup(int pid, string data)
    {
        try
        {
            // The guard or systemd starts the backup's process, which starts restic.
            var isBackup =
                ArgumentsOf(pid).Contains("--files-from-raw")
                && ProcessTable.Find(pid)?.Parent is { } parent
                && ArgumentsOf(parent).Contains(Backup.BackupTaskSpec.Verb)
                && ProcessTable.Find(parent)?.Parent is { } starter
                && (starter == 1 || ArgumentsOf(starter).Contains(data));
            foreach (var thread in isBackup ? Directory.GetDirectories($"/proc/{pid}/task") : [])
            {
                _ = SetPriority(which: 0, int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture), Lowest);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited.
        }
    }

    private static string[] ArgumentsOf(int pid) => File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');

    [DllImport("libc", EntryPoint = "setpriority")]
    private static extern int SetPriority(int which, int thread, int nice);
}
