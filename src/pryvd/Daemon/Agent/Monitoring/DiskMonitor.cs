using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Monitors the disks of the data folder and of the homes, and reports when one is nearly full or the first is slow. Also refills
/// the space reserved for emergencies.
/// </summary>
internal sealed class DiskMonitor(NodeHost host)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SlowFlush = TimeSpan.FromSeconds(1);
    private const int SlowFlushes = 3;

    private readonly AgentPaths _paths = new(Path.GetFullPath(host.Folder.Path));
    private Dictionary<string, WatchedDisk> _disks = [];
    private string _lastError = "";

    /// <summary>
    /// The periodic disk check. Each check runs on a dedicated thread, so that a hung disk cannot block the thread pool.
    /// </summary>
    public PeriodicTask Periodic =>
        new("disk monitoring", Interval, _ =>
            Task.Factory.StartNew(Check, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        );

    private string Name => host.Session?.NodeName ?? host.Options.Name;

    private void Check()
    {
        try
        {
            DiskReserve.Current?.Fill();
            _disks = WatchedDisk
                .FoldersOfHomes(_paths)
                .Prepend(_paths.Data)
                .ToDictionary(folder => folder, folder => _disks.GetValueOrDefault(folder) ?? new WatchedDisk(_paths, folder));
            foreach (var disk in _disks.Values)
            {
                disk.Measure();
            }

            Report(FindCondition());
            _lastError = "";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or Store.StoreException)
        {
            host.Logger.Log(
                failure.Message == _lastError ? LogLevel.Debug : LogLevel.Warning,
                "The disk of {Folder} cannot be checked: {Reason}",
                host.Folder.Path,
                failure.Message
            );
            _lastError = failure.Message;
        }
    }

    private void Report(NodeCondition? condition)
    {
        if (condition?.Kind != host.Condition?.Kind)
        {
            host.Logger.Log(
                condition is null ? LogLevel.Information : LogLevel.Warning,
                "{Trouble}",
                condition?.Text ?? $"The disk of {Name} is healthy again."
            );
        }

        host.Condition = condition;
    }

    private NodeCondition? FindCondition()
    {
        // Also checks whether the Raft log has run out of space. With a quota or a small disk, creating a log file can fail even
        // though the disk reports free space.
        if (
            _disks[_paths.Data].Kind != NodeConditionKind.DiskFull
            && (host.Session as MemberSession)?.Runner.LogRefusal is { } writeError
        )
        {
            return new(
                NodeConditionKind.DiskFull,
                $"The disk of {Name} has no space left for the Raft log: {writeError} The node then resumes automatically."
            );
        }

        var fullest = _disks.Values.MaxBy(disk => disk.Kind)!;
        return fullest.Kind == NodeConditionKind.None ? CheckLatency() : fullest.ToCondition(Name, LocalBackupFolder());
    }

    /// <summary>Reports a slow disk if all recent flushes were slow, or the current flush is hanging.</summary>
    private NodeCondition? CheckLatency()
    {
        var took = TimeSpan.Zero;
        if ((host.Session as MemberSession)?.Runner is { } runner)
        {
            took =
                runner.DiskSilence > SlowFlush
                    ? runner.DiskSilence
                    : TimeSpan.FromMilliseconds(runner.FlushSamples.Fastest(SlowFlushes));
        }

        return took < SlowFlush
            ? null
            : new(
                NodeConditionKind.DiskSlow,
                $"The disk of {Name} is slow: a small write took {Age.Format((long)took.TotalMilliseconds)}. The node "
                    + "avoids becoming the leader while its disk is slow. Check the kernel log for a failing disk, and check "
                    + "what else uses the disk."
            );
    }

    /// <summary>Returns the backup folder if it is on this node, and otherwise an empty string.</summary>
    private string LocalBackupFolder()
    {
        var to = host.Session is { } session ? BackupSettings.From(session.Store.Read().State.Vars).To : "";
        if (to.StartsWith('/'))
        {
            return to;
        }

        return to.Split(':', 2) is [var node, ['/', ..] folder] && node == host.Session!.NodeName ? folder : "";
    }
}
