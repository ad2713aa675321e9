using Microsoft.Extensions.Logging;
using Pryvd.Agent.Networking;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Operations;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Gives the backups that run while an instance arrives on this node the lowest priority. The guard does this, because the daemon's sandbox
/// lacks CAP_SYS_NICE.
/// </summary>
internal sealed class RecoveryPriority(AgentContext context, NetworkTools tools)
{
    private const string Lowest = "19";
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public PeriodicTask Periodic => new("slowing backups down during failovers", Interval, RunAsync);

    private static string[] ArgumentsOf(int pid) => File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');

    private async Task RunAsync(CancellationToken cancel)
    {
        if (
            FailoverPriority.IsAnyStartingOn(context.Session.Store.Read().State, context.Self.Node, context.Session.Time.NowMs)
            && await Task.Run(() => ProcessTable.Pids().SelectMany(ThreadsIfBackup).ToList(), cancel) is [_, ..] threads
        )
        {
            try
            {
                await tools.RunAsync(["renice", Lowest, "-p", .. threads], cancel);
            }
            catch (NetworkException failure)
            {
                // A thread has ended, or the guard does not answer. The next round tries again.
                context.Session.Context.Logger.LogInformation(
                    "Could not lower the priority of a backup: {Reason}",
                    failure.Message
                );
            }
        }
    }

    private string[] ThreadsIfBackup(int pid)
    {
        try
        {
            // The guard or systemd starts the backup's process, which starts restic.
            var isBackup =
                ArgumentsOf(pid).Contains("--files-from-raw")
                && ProcessTable.Find(pid)?.Parent is { } parent
                && ArgumentsOf(parent).Contains(Backup.BackupTaskSpec.Verb)
                && ProcessTable.Find(parent)?.Parent is { } starter
                && (starter == 1 || ArgumentsOf(starter).Contains(context.Self.Paths.Data));
            return isBackup ? [.. Directory.GetDirectories($"/proc/{pid}/task").Select(thread => Path.GetFileName(thread))] : [];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The process has exited.
            return [];
        }
    }
}
