using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Core;
using Pryvd.Health;
using Pryvd.Hosting;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Sessions;

namespace Pryvd.Agent.Monitoring;

/// <summary>
/// Monitors the disk that holds the data folder, and reports when it is nearly full or slow. Also refills the space reserved for
/// emergencies.
/// </summary>
internal sealed class DiskMonitor(NodeHost host)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SlowFlush = TimeSpan.FromSeconds(1);
    private const int SlowFlushes = 3;
    private static readonly TimeSpan ScanWaitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan UsageCacheDuration = TimeSpan.FromMinutes(10);

    private readonly DiskUsage _use = new(new AgentPaths(Path.GetFullPath(host.Folder.Path)));
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private DiskSpaceTrend _freeSpace = DiskSpaceTrend.Unknown;
    private (string Text, TimeSpan At)? _cachedUsage;
    private Task<string>? _scan;
    private string _lastError = "";

    /// <summary>
    /// The periodic disk check. Each check runs on a dedicated thread, so that a hung disk cannot block the thread pool.
    /// </summary>
    public PeriodicTask Periodic =>
        new("disk monitoring", Interval, _ =>
            Task.Factory.StartNew(Check, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        );

    private string Name => host.Session?.NodeName ?? host.Options.Name;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_startedAt);

    private void Check()
    {
        try
        {
            DiskReserve.Current?.Fill();
            _freeSpace = _freeSpace.WithSample(FileSystem.SpaceOf(host.Folder.Path), Now);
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
        if (_freeSpace.Kind != NodeConditionKind.DiskFull && (host.Session as MemberSession)?.Runner.LogRefusal is { } writeError)
        {
            return new(
                NodeConditionKind.DiskFull,
                $"The disk of {Name} has no space left for the Raft log: {writeError} The node then resumes automatically."
            );
        }

        if (_freeSpace.Kind == NodeConditionKind.None)
        {
            _cachedUsage = null;
            return CheckLatency();
        }

        return _freeSpace.ToCondition(Name, DescribeUsage());
    }

    /// <summary>
    /// Describes what uses the disk space. Scanning the files may take minutes, so the scan runs in the background. It must not
    /// delay urgent responses to a full disk, such as transferring leadership or restoring the reserved space.
    /// </summary>
    private string DescribeUsage()
    {
        if (_cachedUsage is { } cached && Now - cached.At <= UsageCacheDuration)
        {
            return cached.Text;
        }

        var (used, backups) = (_freeSpace.Space.Bytes - _freeSpace.Space.FreeBytes, LocalBackupFolder());
        var scan = _scan ??= Task.Factory.StartNew(
            () => _use.Describe(used, backups),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        if (Task.WaitAny([scan], ScanWaitTimeout) < 0)
        {
            return _cachedUsage?.Text ?? "not counted yet";
        }

        _scan = null;
        var text = scan.GetAwaiter().GetResult();
        _cachedUsage = (text, Now);
        return text;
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
